import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import { addAbortSignal } from 'node:stream';

/**
 * Opens a TCP connection that is destroyed when the signal aborts. Node.js's own `signal` option never removes its
 * listener, so a long-lived signal would retain every socket.
 */
export function abortableConnect(options: Omit<TcpNetConnectOpts, 'signal'>, signal: AbortSignal | undefined): Socket {
  const socket = connect(options);
  return signal ? addAbortSignal(signal, socket) : socket;
}
