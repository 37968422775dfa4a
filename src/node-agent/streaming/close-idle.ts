/**
 * Closes upgraded connections, such as exec and port-forward, that carry no traffic, for example because the client has
 * disappeared silently.
 */
import type { Socket } from 'node:net';

/**
 * Closes the socket after one to two times `timeoutMs` without traffic. It polls, because WebSocket libraries reset the
 * socket's own timeout.
 */
export function closeWhenIdle(
  socket: Pick<Socket, 'bytesRead' | 'bytesWritten' | 'destroy' | 'once'>,
  timeoutMs: number,
): void {
  let seenBytes = socket.bytesRead + socket.bytesWritten;
  const timer = setInterval(() => {
    const bytes = socket.bytesRead + socket.bytesWritten;
    if (bytes === seenBytes) socket.destroy();
    seenBytes = bytes;
  }, timeoutMs).unref();
  socket.once('close', () => clearInterval(timer));
}
