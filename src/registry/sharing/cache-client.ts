/**
 * Asks masters for images of other registries that the cluster caches (`../cache/`). All nodes ask the same master for the same image, as long as it answers,
 * so that the registry is asked once.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { buffer } from 'node:stream/consumers';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { SourceAnswer } from './download.ts';

export const earlierHeaders = { at: 'trimast-answered-at', reason: 'trimast-registry-away' } as const;

const connectLimitMs = 5_000;
/** The master may have to wait for the registry. */
const silenceLimitMs = 60_000;

export interface CachedImage {
  /** `docker.io` */
  readonly registry: string;
  /** `library/nginx` */
  readonly path: string;
}

export interface CacheAnswer {
  readonly digest: string;
  /** The image's registry does not answer now. */
  readonly earlier?: { readonly atMs: number; readonly reason: string };
}

/** The registry has had enough of this cluster, and nothing is known of the image. */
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
  /** Registries of which masters have given something. */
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

  /** What the tag or digest stands for. Undefined: ask the registry itself. @throws RegistryLimitError */
  async resolve(image: CachedImage, reference: string): Promise<CacheAnswer | undefined> {
    const answer = await this.#ask(image, 'HEAD', `manifests/${reference}`, 0).catch(() => undefined);
    if (!answer) return undefined;
    answer.resume();
    const { statusCode, headers } = answer;
    const digest = headers['docker-content-digest'];
    if (statusCode === 429) {
      const seconds = headers['retry-after'];
      throw new RegistryLimitError(
        `${image.registry} has had too many requests of this cluster (429) and is asked again in ${seconds} s; the image is not in the cache yet`,
      );
    }
    if (statusCode !== 200 || typeof digest !== 'string') return undefined;
    this.#known.add(image.registry);
    const [at, reason] = [headers[earlierHeaders.at], headers[earlierHeaders.reason]];
    if (typeof at !== 'string') return { digest };
    return { digest, earlier: { atMs: Date.parse(at), reason: decodeURIComponent(String(reason)) } };
  }

  /** @throws Error when the cache does not have it either */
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
    throw new Error(`the cache answers ${statusCode}: ${(await buffer(answer)).toString().slice(0, 300)}`);
  }

  /** The first master that can be reached, in this image's own order. @throws Error */
  async #ask(
    image: CachedImage,
    method: string,
    what: string,
    offset: number,
    signal?: AbortSignal,
  ): Promise<IncomingMessage> {
    let reason: unknown = new Error('no master is known');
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
      asked.on('timeout', () => asked.destroy(new Error(`${master} is silent`)));
      asked.on('response', resolve);
      asked.on('error', reject);
      asked.end();
    });
  }
}

/** Rendezvous hashing: each image has an order of its own, which all nodes know. */
export function inOrder(masters: readonly string[], image: string): string[] {
  const weight = (master: string) => createHash('sha256').update(`${master} ${image}`).digest('hex');
  return masters.toSorted((a, b) => (weight(a) < weight(b) ? -1 : 1));
}
