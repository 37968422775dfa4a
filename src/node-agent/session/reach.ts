/**
 * Checks whether an address is reachable by opening and closing a TCP connection. The remote kernel accepts it, so the
 * check is fast even if the process there is busy.
 */
import type { Clock } from '../../lib/clock.ts';
import { abortableConnect } from '../../lib/net/abortable-connect.ts';

/**
 * `address` is `host:port`, with IPv6 in brackets. @throws Error when the connection fails or times out, or the signal
 * aborts
 */
export function reach(address: string, timeoutMs: number, clock: Clock, signal: AbortSignal): Promise<void> {
  const colon = address.lastIndexOf(':');
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1');
  return new Promise((resolve, reject) => {
    const socket = abortableConnect({ host, port: Number(address.slice(colon + 1)) }, signal);
    const cancelTimer = clock.setTimer(timeoutMs, () => {
      // Polls I/O first, in case the connection succeeded while this process was busy.
      setImmediate(() => socket.destroy(new Error(`connection to ${address} timed out after ${timeoutMs} ms`)));
    });
    socket.once('connect', () => {
      resolve();
      socket.destroy();
    });
    socket.on('error', reject);
    socket.once('close', cancelTimer);
  });
}
