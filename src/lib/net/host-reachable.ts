/**
 * Whether a host is there, by opening a connection and taking it back. A refusal is an answer too: the host is there, only nobody listens. So a
 * program that was killed, stopped or is slow does not look like a machine that is gone.
 */
import { connect } from 'node:net';

/** Errors by which this host says that it cannot reach the other one; all others are about this host, and tell nothing. */
const unreachable = new Set(['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN']);

/** Never rejects. False: no answer within `timeoutMs`, or the way there is closed. */
export function hostAnswers(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (there: boolean): void => {
      clearTimeout(timer);
      resolve(there);
      // No FIN: thousands of these must not leave sockets that wait for their end.
      socket.resetAndDestroy();
    };
    socket.once('connect', () => settle(true));
    socket.on('error', (error: NodeJS.ErrnoException) => settle(!unreachable.has(error.code ?? '')));
    // An answer that has come while this process was busy is waiting behind the timer.
    const timer = setTimeout(() => setImmediate(() => setImmediate(() => settle(false))), timeoutMs);
  });
}
