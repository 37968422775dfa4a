/**
 * A TCP proxy to one server, used in place of a load balancer. A test can cut its connections and point it at another
 * server.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';

export interface Destination {
  readonly host: string;
  readonly port: number;
}

export class Road {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The destination of new connections. If undefined, they are closed. */
  to: Destination | undefined;

  constructor(to: Destination) {
    this.to = to;
    this.#server = createServer((near) => {
      if (!this.to) return void near.destroy();
      const far = connect(this.to);
      for (const [socket, other] of [
        [near, far],
        [far, near],
      ] as const) {
        this.#sockets.add(socket);
        socket.on('error', () => undefined);
        socket.once('close', () => {
          this.#sockets.delete(socket);
          other.destroy();
        });
        socket.pipe(other);
      }
    });
  }

  /** Resolves to the local port. */
  async listen(): Promise<number> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return (this.#server.address() as { port: number }).port;
  }

  /** Closes all connections, and rejects new ones until `to` is set again. */
  break(): void {
    this.to = undefined;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.break();
    this.#server.close();
  }
}
