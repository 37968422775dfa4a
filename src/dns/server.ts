/** Listens on the cluster's DNS addresses, over UDP and TCP. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { tcp as limits, maxQueryBytes } from './limits.ts';
import { rcodes } from './query.ts';
import type { Resolver } from './resolver.ts';

const rcodeNames = new Map<number, string>(Object.entries(rcodes).map(([name, number]) => [number, name]));
const receiveBufferBytes = 4 * 1024 * 1024;

export interface DnsServerOptions {
  readonly resolver: Resolver;
  /**
   * Whether a source address is trusted not to be spoofed, such as that of a pod on this node. Other sources get
   * smaller UDP responses.
   */
  readonly isTrusted: (address: string) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class DnsServer {
  readonly #options: DnsServerOptions;
  readonly #sockets: UdpSocket[] = [];
  readonly #servers: Server[] = [];
  readonly #connections = new Map<string, Set<Socket>>();
  #connectionCount = 0;
  readonly requests: Record<'udp' | 'tcp', number> = { udp: 0, tcp: 0 };
  readonly #responses = new Array<number>(16).fill(0);

  constructor(options: DnsServerOptions) {
    this.#options = options;
  }

  /** Returns the bound port. @throws Error if the address cannot be bound */
  async listen(address: string, port: number): Promise<number> {
    const server = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket));
    server.maxConnections = limits.maxConnections;
    await new Promise<void>((resolve, reject) => {
      server.once('error', reject);
      server.listen({ host: address, port }, resolve);
    });
    server.on('error', (error) => this.#options.logger.warn({ err: error }, "the DNS server's TCP listener failed"));
    this.#servers.push(server);
    const bound = (server.address() as { port: number }).port;
    const family = isIPv6(address) ? 'udp6' : 'udp4';
    const socket = createSocket({ type: family, recvBufferSize: receiveBufferBytes });
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject);
      socket.bind({ address, port: bound }, resolve);
    });
    // An error for one packet, such as an unreachable client, must not stop the server.
    socket.on('error', (error) =>
      this.#options.logger.debug({ err: error }, "the DNS server's UDP socket reported an error"),
    );
    socket.on('message', (bytes, client) => this.#datagram(socket, bytes, client.address, client.port));
    this.#sockets.push(socket);
    return bound;
  }

  async close(): Promise<void> {
    for (const sockets of this.#connections.values()) for (const socket of sockets) socket.destroy();
    await Promise.all([
      ...this.#sockets.map((socket) => new Promise<void>((resolve) => socket.close(() => resolve()))),
      ...this.#servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve()))),
    ]);
  }

  #datagram(socket: UdpSocket, bytes: Buffer, address: string, port: number): void {
    // Drops packets from source ports 0 and 53, which real clients do not use. Responding could start a loop between
    // two servers.
    if (port === 0 || port === 53) return;
    const transport = { tcp: false, trusted: this.#options.isTrusted(address) };
    const answer = this.#options.resolver.handle(bytes, transport);
    const send = (response: Buffer | undefined): void => {
      this.#count('udp', response);
      if (response) socket.send(response, port, address, () => {});
    };
    if (answer instanceof Promise) answer.then(send, (error: unknown) => this.#failed(error));
    else send(answer);
  }

  #accept(socket: Socket): void {
    const address = socket.remoteAddress ?? '';
    const mine = this.#connections.get(address) ?? new Set<Socket>();
    if (mine.size >= limits.maxConnectionsPerClient) {
      socket.destroy();
      return;
    }
    this.#connections.set(address, mine.add(socket));
    this.#connectionCount++;
    socket.setNoDelay(true);
    socket.setTimeout(limits.idleMs, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => {
      this.#connectionCount--;
      mine.delete(socket);
      if (mine.size === 0) this.#connections.delete(address);
    });
    this.#read(socket);
  }

  /** Yields the number of responses for each response code name. */
  *responses(): Generator<[rcode: string, count: number]> {
    for (const [rcode, count] of this.#responses.entries())
      if (count > 0) yield [rcodeNames.get(rcode) ?? String(rcode), count];
  }

  get connections(): number {
    return this.#connectionCount;
  }

  /**
   * Reads pipelined queries, which may be answered in any order. Reading pauses while too many are pending or the write
   * buffer is full.
   */
  #read(socket: Socket): void {
    let buffered: Buffer = Buffer.alloc(0);
    let pending = 0;
    let ended = false;
    const take = (): void => {
      while (buffered.length >= 2 && pending < limits.maxPending && !socket.destroyed) {
        const length = buffered.readUInt16BE(0);
        if (length > maxQueryBytes) {
          socket.destroy();
          return;
        }
        if (buffered.length < 2 + length) break;
        const message = buffered.subarray(2, 2 + length);
        buffered = buffered.subarray(2 + length);
        pending++;
        Promise.resolve(this.#options.resolver.handle(Buffer.from(message), { tcp: true, trusted: true })).then(
          (response) => {
            pending--;
            this.#count('tcp', response);
            if (response && !socket.destroyed) socket.write(framed(response));
            // Close the connection if the resolver dropped the message, for example because it is a response.
            if (!response) socket.destroy();
            take();
          },
          (error: unknown) => {
            this.#failed(error);
            socket.destroy();
          },
        );
      }
      if (pending >= limits.maxPending || socket.writableNeedDrain) socket.pause();
      else socket.resume();
      if (ended && pending === 0) socket.end();
    };
    socket.on('data', (chunk: Buffer) => {
      buffered = buffered.length === 0 ? chunk : Buffer.concat([buffered, chunk]);
      take();
    });
    socket.on('drain', take);
    socket.on('end', () => {
      ended = true;
      take();
    });
  }

  #count(protocol: 'udp' | 'tcp', response: Buffer | undefined): void {
    this.requests[protocol]++;
    if (response) this.#responses[response[3]! & 0xf]!++;
  }

  #failed(error: unknown): void {
    this.#options.logger.error({ err: error }, 'failed to handle a DNS query: this is a bug');
  }
}

function framed(response: Buffer): Buffer {
  const length = Buffer.alloc(2);
  length.writeUInt16BE(response.length);
  return Buffer.concat([length, response]);
}
