/** A way to one server, as a load balancer gives it. It can break, and lead elsewhere from then on. */
import { connect, createServer, type Server, type Socket } from 'node:net';

export interface Destination {
  readonly host: string;
  readonly port: number;
}

export class Road {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Where new connections go; undefined: nowhere. */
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

  /** Resolves to its port on this host. */
  async listen(): Promise<number> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
    return (this.#server.address() as { port: number }).port;
  }

  /** Ends all connections; new ones are refused until `to` is set again. */
  break(): void {
    this.to = undefined;
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.break();
    this.#server.close();
  }
}
