/**
 * Requests cached images of other registries (`../cache/`) from the masters. Nodes with the same list of masters use
 * the same master for a given repository while it is reachable, so that they share its queries to the upstream
 * registry.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { SourceAnswer } from './download.ts';

export const earlierHeaders = { at: 'trimast-answered-at', reason: 'trimast-registry-away' } as const;

const connectLimitMs = 5_000;
/** The idle timeout. It is long because the master may have to wait for the upstream registry. */
const silenceLimitMs = 60_000;

export interface CachedImage {
  /** The registry as written in image names, such as `docker.io`. */
  readonly registry: string;
  /** The repository's path in that registry, such as `library/nginx`. */
  readonly path: string;
}

export interface CacheAnswer {
  readonly digest: string;
  /**
   * Set if the image's registry is unavailable, and the digest is the one that it reported earlier. `atMs` is roughly
   * when it last answered, or 0 if that is unknown.
   */
  readonly earlier?: { readonly atMs: number; readonly reason: string };
}

/**
 * The cluster's cache answered 429, normally because the upstream registry is rate-limiting this cluster and the image
 * is not cached.
 */
export class RegistryLimitError extends Error {
  override readonly name = 'RegistryLimitError';
}

export interface CacheClientOptions {
  /** HOST:PORT of the masters' APIs. */
  readonly masters: () => readonly string[];
  readonly certificates: Pick<ReloadingCertificates, 'current'>;
}

export class CacheClient {
  readonly #options: CacheClientOptions;
  readonly #agent = new Agent({ keepAlive: true });
  /** The registries for which a master has resolved an image. */
  readonly #known = new Set<string>();

  constructor(options: CacheClientOptions) {
    this.#options = options;
  }

  close(): void {
    this.#agent.destroy();
  }

  isCached(registry: string): boolean {
    return this.#known.has(registry);
  }

  /**
   * Resolves a tag or digest. Returns undefined if the caller should query the registry directly.
   *
   * @throws RegistryLimitError
   */
  async resolve(image: CachedImage, reference: string): Promise<CacheAnswer | undefined> {
    const answer = await this.#ask(image, 'HEAD', `manifests/${reference}`, 0).catch(() => undefined);
    if (!answer) return undefined;
    answer.resume();
    const { statusCode, headers } = answer;
    const digest = headers['docker-content-digest'];
    if (statusCode === 429) {
      const seconds = headers['retry-after'];
      throw new RegistryLimitError(
        `${image.registry} is rate limiting this cluster (429), and the image is not in the cache yet: retry in ${seconds} s`,
      );
    }
    if (statusCode !== 200 || typeof digest !== 'string') return undefined;
    this.#known.add(image.registry);
    const [at, reason] = [headers[earlierHeaders.at], headers[earlierHeaders.reason]];
    if (typeof at !== 'string') return { digest };
    return { digest, earlier: { atMs: Date.parse(at), reason: decodeURIComponent(String(reason)) } };
  }

  /** @throws Error if the cache cannot provide the content */
  async fetch(
    image: CachedImage,
    what: 'manifests' | 'blobs',
    digest: string,
    offset: number,
    signal: AbortSignal,
  ): Promise<SourceAnswer> {
    const answer = await this.#ask(image, 'GET', `${what}/${digest}`, offset, signal);
    const { statusCode, headers } = answer;
    if (statusCode === 200 || statusCode === 206)
      return { sizeBytes: offset + Number(headers['content-length']), body: answer };
    throw new Error(
      `the cluster's image cache returned status ${statusCode}: ${(await buffer(answer)).toString().slice(0, 300)}`,
    );
  }

  /**
   * Sends the request to the first reachable master in the image's rendezvous order.
   *
   * @throws Error if none is reachable
   */
  async #ask(
    image: CachedImage,
    method: string,
    what: string,
    offset: number,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    let reason: unknown = new Error('this node knows no master address');
    for (const master of inOrder(this.#options.masters(), `${image.registry}/${image.path}`)) {
      try {
        return await this.#askOne(master, image, method, what, offset, signal);
      } catch (error) {
        signal?.throwIfAborted();
        reason = error;
      }
    }
    throw reason;
  }

  #askOne(
    master: string,
    { registry, path }: CachedImage,
    method: string,
    what: string,
    offset: number,
    signal: AbortSignal | undefined,
  ): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const asked = request(`https://${master}/v2/${path}/${what}?ns=${encodeURIComponent(registry)}`, {
        ...this.#options.certificates.current,
        agent: this.#agent,
        method,
        headers: offset > 0 ? { range: `bytes=${offset}-` } : {},
        timeout: silenceLimitMs,
        ...(signal && { signal }),
      });
      asked.on('socket', (socket) => {
        if (!socket.connecting) return;
        const timer = setTimeout(() => asked.destroy(new Error('no connection')), connectLimitMs);
        for (const event of ['secureConnect', 'close']) socket.once(event, () => clearTimeout(timer));
      });
      asked.on('timeout', () => asked.destroy(new Error(`${master} did not respond in time`)));
      asked.on('response', resolve);
      asked.on('error', reject);
      asked.end();
    });
  }
}

/**
 * Orders the masters by rendezvous hashing, so that nodes that know the same masters compute the same order for an
 * image.
 */
export function inOrder(masters: readonly string[], image: string): string[] {
  const weight = (master: string) => createHash('sha256').update(`${master} ${image}`).digest('hex');
  return masters.toSorted((a, b) => (weight(a) < weight(b) ? -1 : 1));
}
