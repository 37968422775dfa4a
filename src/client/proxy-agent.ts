/** Creates the HTTPS agent for a cluster, which connects through the kubeconfig's `proxy-url` if there is one. */
import type { ClientRequest } from 'node:http';
import { Agent, type AgentOptions, type RequestOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { dial, secure } from '../lib/outgoing/dial.ts';
import type { ClusterAccess } from './kubeconfig.ts';

/** The limit on reaching the proxy, opening the tunnel and the TLS handshake together. */
const tunnelTimeoutMs = 10_000;

export function agentFor({ proxyUrl }: Pick<ClusterAccess, 'proxyUrl'>, options: AgentOptions = {}): Agent {
  return proxyUrl ? new ProxyAgent(new URL(proxyUrl), options) : new Agent(options);
}

/** Returns the proxy's URL without its credentials. */
export function proxyAddress(proxyUrl: string): string {
  const { protocol, host } = new URL(proxyUrl);
  return `${protocol}//${host}`;
}

const tunnelFailures = new WeakSet<object>();

/** Whether the error occurred while a tunnel was being opened, so that no part of the request was sent. */
export function isTunnelFailure(error: Error): boolean {
  return tunnelFailures.has(error);
}

/** The methods through which Node.js assigns connections to requests. Its type declarations omit them. */
interface Pool {
  addRequest(request: ClientRequest, options: RequestOptions): void;
}
interface Assignable {
  onSocket(socket: undefined): void;
}

/**
 * It never connects directly. It queues requests itself, because Node.js counts a connection against `maxSockets` only
 * once its tunnel is open, and may report a failed tunnel to a queued request that another connection has already sent.
 */
class ProxyAgent extends Agent {
  readonly #proxy: URL;
  readonly #opening = new Set<AbortController>();
  readonly #waiting: { readonly request: ClientRequest; readonly options: RequestOptions }[] = [];
  #freeSlots: number;

  constructor(proxy: URL, { maxSockets = Number.POSITIVE_INFINITY, ...options }: AgentOptions) {
    super(options);
    this.#proxy = proxy;
    this.#freeSlots = maxSockets;
  }

  addRequest(request: ClientRequest, options: RequestOptions): void {
    this.#waiting.push({ request, options });
    this.#admit();
  }

  #admit(): void {
    while (this.#freeSlots > 0 && this.#waiting.length > 0) {
      const { request, options } = this.#waiting.shift()!;
      if (request.destroyed) {
        fail(request);
        continue;
      }
      this.#freeSlots--;
      // A request closes just before its connection returns to the pool.
      request.once('close', () => process.nextTick(() => this.#release()));
      (Agent.prototype as unknown as Pool).addRequest.call(this, request, options);
    }
  }

  #release(): void {
    this.#freeSlots++;
    this.#admit();
  }

  override createConnection(options: RequestOptions, done: (error: Error | null, socket: Duplex) => void): undefined {
    this.#open(options).then((socket) => done(null, socket), done as (error: Error) => void);
  }

  override destroy(): void {
    for (const { request } of this.#waiting.splice(0)) fail(request, new Error('the client was closed'));
    for (const opening of this.#opening) opening.abort(new Error('the client was closed'));
    super.destroy();
  }

  async #open(options: RequestOptions): Promise<Duplex> {
    const opening = new AbortController();
    const late = new Error(`could not connect through the proxy ${this.#proxy.host} within ${tunnelTimeoutMs} ms`);
    const timer = setTimeout(() => opening.abort(late), tunnelTimeoutMs);
    this.#opening.add(opening);
    try {
      const tunnel = await dial(options.host!, Number(options.port), this.#proxy, opening.signal);
      return await secure(tunnel, options as ConnectionOptions, opening.signal);
    } catch (error) {
      const failure = opening.signal.aborted ? opening.signal.reason : error;
      // After `destroy`, failing over would open new connections.
      if (!opening.signal.aborted || failure === late) tunnelFailures.add(failure);
      throw failure;
    } finally {
      clearTimeout(timer);
      this.#opening.delete(opening);
    }
  }
}

/** Ends a request that has no connection. One that is already destroyed keeps its own error. */
function fail(request: ClientRequest, error?: Error): void {
  request.destroy(error);
  (request as unknown as Assignable).onSocket(undefined);
}
