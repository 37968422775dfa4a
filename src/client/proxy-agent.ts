/** Creates the HTTPS agent for a cluster, which connects through the kubeconfig's `proxy-url` if there is one. */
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

/** It never connects directly. Node.js counts a connection against `maxSockets` only once its tunnel is open. */
class ProxyAgent extends Agent {
  readonly #proxy: URL;
  readonly #opening = new Set<AbortController>();

  constructor(proxy: URL, options: AgentOptions) {
    super(options);
    this.#proxy = proxy;
  }

  override createConnection(options: RequestOptions, done: (error: Error | null, socket: Duplex) => void): undefined {
    this.#open(options).then((socket) => done(null, socket), done as (error: Error) => void);
  }

  override destroy(): void {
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
      throw opening.signal.aborted ? opening.signal.reason : error;
    } finally {
      clearTimeout(timer);
      this.#opening.delete(opening);
    }
  }
}
