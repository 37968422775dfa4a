/**
 * Joins a client's connection to a backend. If the backend fails before it has responded, the next backend is tried.
 */
import { connect, type Socket } from 'node:net';
import type { Logger } from '../lib/logger.ts';
import type { Backend, BackendPool } from './backend-pool.ts';
import type { Connections } from './connections.ts';

const connectTimeoutMs = 1_000;
/**
 * The most client data that is recorded for replay to another backend. A TLS client normally sends far less before the
 * server's first response.
 */
const maxGreetingBytes = 64 * 1024;
const keepAliveMs = 10_000;

export interface Forwarding {
  readonly pool: BackendPool;
  readonly connections: Connections;
  readonly logger: Logger;
}

/** Forwards a client to a backend. `sent` holds the data already sent to backends that closed without a response. */
export function forward(context: Forwarding, client: Socket, tried = new Set<string>(), sent: Buffer[] = []): void {
  const { pool, logger } = context;
  const backend = pool.choose(tried);
  if (!backend) {
    logger.warn({ tried: [...tried] }, "no master accepts connections, so a client's connection was reset");
    client.resetAndDestroy();
    return;
  }
  pool.balancer.opened(backend.name);
  const upstream = dial(backend);
  const greeting = new Greeting(client, sent);
  let connected = false;
  const abandon = () => upstream.destroy();
  client.once('close', abandon);

  upstream.once('connect', () => {
    connected = true;
    greeting.replayTo(upstream);
    join(context, client, upstream, backend);
  });
  upstream.on('error', (error) => {
    logger.debug({ backend: backend.name, error: error.message }, 'backend connection failed');
    if (!connected) pool.eject(backend, `connect: ${error.message}`);
    else if (!greeting.chunks) client.resetAndDestroy();
  });
  upstream.once('close', () => {
    pool.balancer.closed(backend.name);
    backend.clients.delete(client);
    client.off('close', abandon);
    const { chunks } = greeting;
    if (!chunks) {
      client.destroySoon();
      return;
    }
    greeting.forget();
    client.unpipe(upstream);
    if (!client.destroyed) forward(context, client, tried.add(backend.name), chunks);
  });
}

function dial({ host, port }: Backend): Socket {
  const upstream = connect({ host, port, allowHalfOpen: true, noDelay: true });
  const giveUp = () => {
    if (upstream.connecting) upstream.destroy(new Error(`timed out after ${connectTimeoutMs} ms`));
  };
  // If this process was paused, the connection may have succeeded meanwhile. Its event is handled before `setImmediate`
  // fires.
  const deadline = setTimeout(() => setImmediate(giveUp), connectTimeoutMs);
  for (const event of ['connect', 'close']) upstream.once(event, () => clearTimeout(deadline));
  return upstream;
}

function join({ connections }: Forwarding, client: Socket, upstream: Socket, backend: Backend): void {
  backend.clients.add(client);
  client.setKeepAlive(true, keepAliveMs);
  upstream.setKeepAlive(true, keepAliveMs);
  connections.follow(client, upstream);
  client.pipe(upstream);
  upstream.pipe(client);
  // Any data counts as a sign of life: under load, a health check may time out while the open connections are still
  // served.
  upstream.on('data', () => backend.silence.heard());
}

/** Records the start of a client's TLS handshake, so that it can be replayed to another backend until one responds. */
class Greeting {
  /** The recorded data, or undefined once it can no longer be replayed. */
  chunks: Buffer[] | undefined;
  readonly #client: Socket;

  constructor(client: Socket, sent: readonly Buffer[]) {
    this.#client = client;
    this.chunks = [...sent];
  }

  /**
   * Sends `upstream` the data that earlier backends received, and records further client data. Must be called in the
   * event loop turn that pipes the two sockets.
   */
  replayTo(upstream: Socket): void {
    for (const chunk of this.chunks ?? []) upstream.write(chunk);
    this.#client.on('data', this.#record);
    upstream.once('data', () => this.forget());
  }

  forget(): void {
    this.chunks = undefined;
    this.#client.off('data', this.#record);
  }

  readonly #record = (chunk: Buffer): void => {
    this.chunks?.push(chunk);
    if (this.chunks && this.chunks.reduce((bytes, { length }) => bytes + length, 0) > maxGreetingBytes) this.forget();
  };
}
