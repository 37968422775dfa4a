/**
 * Sends one DNS query to one server and waits for the response. Each UDP query uses its own connected socket, so its
 * source port is random and only that server's packets arrive. A response that does not match the query is ignored over
 * UDP, and is an error over TCP.
 */
import { createSocket } from 'node:dgram';
import { isIPv6 } from 'node:net';
import { abortableConnect } from '../../lib/net/abortable-connect.ts';

export interface Server {
  readonly address: string;
  readonly port: number;
}

/**
 * `read` returns undefined for a packet that is not the response.
 *
 * @throws Error if no response arrives
 */
export function exchangeUdp<T>(
  server: Server,
  message: Buffer,
  read: (bytes: Buffer) => T | undefined,
  signal: AbortSignal,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const socket = createSocket(isIPv6(server.address) ? 'udp6' : 'udp4');
    const settle = (end: () => void): void => {
      signal.removeEventListener('abort', onAbort);
      socket.removeAllListeners();
      // A socket that is closed before it is bound can still emit an error.
      socket.on('error', () => {});
      try {
        socket.close();
      } catch {
        // The socket is not running, so there is nothing to close.
      }
      end();
    };
    const onAbort = (): void => settle(() => reject(new Error(`${show(server)} did not respond`)));
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    socket.on('error', (error) => settle(() => reject(error)));
    socket.on('message', (bytes) => {
      const answer = read(bytes);
      if (answer !== undefined) settle(() => resolve(answer));
    });
    socket.connect(server.port, server.address, () => socket.send(message));
  });
}

/**
 * @throws Error if the connection fails or closes early, the signal aborts, or `read` returns undefined for the
 * response
 */
export function exchangeTcp<T>(
  server: Server,
  message: Buffer,
  read: (bytes: Buffer) => T | undefined,
  signal: AbortSignal,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const socket = abortableConnect({ host: server.address, port: server.port }, signal);
    const chunks: Buffer[] = [];
    let size = 0;
    socket.on('error', reject);
    socket.on('close', () => reject(new Error(`${show(server)} closed the connection without a complete response`)));
    socket.on('connect', () => {
      const length = Buffer.alloc(2);
      length.writeUInt16BE(message.length);
      socket.write(Buffer.concat([length, message]));
    });
    socket.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      size += chunk.length;
      if (size < 2) return;
      const all = Buffer.concat(chunks);
      const expected = all.readUInt16BE(0);
      if (size < 2 + expected) return;
      const answer = read(all.subarray(2, 2 + expected));
      if (answer === undefined)
        reject(new Error(`${show(server)} sent a response that is malformed or does not match the query`));
      else resolve(answer);
      socket.destroy();
    });
  });
}

function show({ address, port }: Server): string {
  return isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;
}
