/** Chooses the source of a blob: other nodes first, then the cluster's cache of other registries. */

import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import { systemClock } from '../../lib/clock.ts';
import type { CacheClient, CachedImage } from './cache-client.ts';
import type { Peers, Source, SourceAnswer } from './download.ts';

const cacheSource: Source = { node: '(cache)', host: '', port: 0 };
const maxRemembered = 10_000;
const rememberMs = 3_600_000;

interface Asked {
  readonly image: CachedImage;
  readonly what: 'manifests' | 'blobs';
}

export class CachedSources implements Peers {
  readonly #peers: Peers;
  readonly #cache: CacheClient;
  readonly #asked = new ExpiringCache<Asked>(maxRemembered, systemClock);

  constructor(peers: Peers, cache: CacheClient) {
    this.#peers = peers;
    this.#cache = cache;
  }

  /**
   * Records the image to which a digest belongs, if its registry is known to be cached. The digest alone does not
   * identify the registry.
   */
  remember(digest: string, image: CachedImage, what: 'manifests' | 'blobs'): void {
    if (this.#cache.isCached(image.registry)) this.#asked.set(digest, { image, what }, rememberMs);
  }

  async find(digest: string, failed: readonly string[]): Promise<Source | undefined> {
    const nodes = failed.filter((one) => one !== cacheSource.node);
    const source = await this.#peers.find(digest, nodes);
    if (source || nodes.length < failed.length) return source;
    return this.#asked.get(digest) && cacheSource;
  }

  fetch(source: Source, digest: string, offset: number, signal: AbortSignal): Promise<SourceAnswer> {
    if (source !== cacheSource) return this.#peers.fetch(source, digest, offset, signal);
    const { image, what } = this.#asked.get(digest)!;
    return this.#cache.fetch(image, what, digest, offset, signal);
  }
}
