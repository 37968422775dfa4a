/**
 * Listens with several sockets on one port. Node.js accepts one connection per socket and turn of the event loop, so a
 * process with long turns and a single socket accepts connections slowly.
 */
import { createServer, type ListenOptions, type Server } from 'node:net';

export interface AcceptorOptions {
  readonly host: string;
  /** With port 0, and on systems other than Linux, only one socket is used. */
  readonly port: number;
  readonly sockets: number;
  /**
   * The number of connections that may wait in the kernel, divided among the sockets. Further clients retransmit their
   * SYN.
   */
  readonly backlog: number;
}

/**
 * Returns the additional listeners, which pass their connections to `server`. The caller closes them together with it.
 *
 * @throws Error when the address cannot be bound
 */
export async function listenWithAcceptors(server: Server, options: AcceptorOptions): Promise<Server[]> {
  const { host, port } = options;
  const sockets = port !== 0 && process.platform === 'linux' ? options.sockets : 1;
  const reusePort = sockets > 1;
  if (reusePort) {
    // With `reusePort`, binding succeeds even if another server that uses `reusePort` has the port, so first check with
    // an exclusive bind.
    const probe = createServer((socket) => server.emit('connection', socket));
    await listening(probe, { host, port });
    probe.close();
  }
  const shared = { host, port, reusePort, backlog: Math.ceil(options.backlog / sockets) };
  const acceptors = Array.from({ length: sockets - 1 }, () =>
    createServer({ noDelay: true }, (socket) => server.emit('connection', socket)),
  );
  const all = [server, ...acceptors];
  const results = await Promise.allSettled(all.map((one) => listening(one, shared)));
  const failed = results.find((result) => result.status === 'rejected');
  if (!failed) return acceptors;
  for (const one of all) one.close();
  throw failed.reason;
}

function listening(server: Server, options: ListenOptions): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(options, () => {
      server.off('error', reject);
      resolve();
    });
  });
}
