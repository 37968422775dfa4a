/** Ends exec, attach and port-forward connections whose client has gone without a word. */
import type { Socket } from 'node:net';

/** Closes the socket after one to two times `timeoutMs` without a byte. WebSocket libraries reset a socket's own timeout. */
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
