/**
 * Checks whether a host is up by opening and resetting a TCP connection. A refused connection also counts as up, so a
 * killed, stopped or slow program is not mistaken for a lost machine.
 */
import { connect } from 'node:net';

/** The errors that mean the other host is unreachable. Other errors are no evidence that it is down. */
const unreachable = new Set(['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'EHOSTDOWN']);

/** Never rejects. Resolves to false if there is no response within `timeoutMs` or no route to the host. */
export function hostAnswers(host: string, port: number, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (there: boolean): void => {
      clearTimeout(timer);
      resolve(there);
      // Reset instead of FIN, so that thousands of probes leave no sockets in TIME_WAIT.
      socket.resetAndDestroy();
    };
    socket.once('connect', () => settle(true));
    socket.on('error', (error: NodeJS.ErrnoException) => settle(!unreachable.has(error.code ?? '')));
    // Lets the event loop poll first: a connection may have completed while this process was busy.
    const timer = setTimeout(() => setImmediate(() => setImmediate(() => settle(false))), timeoutMs);
  });
}
