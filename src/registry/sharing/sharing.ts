/**
 * Shares containerd's images between nodes (docs/use/images.md). Blobs are requested by digest over the members' mutual
 * TLS, and the masters track which node has which blob.
 */
import type { Logger } from '../../lib/logger.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import type { Blob } from './blob.ts';
import type { CacheClient } from './cache-client.ts';
import { CachedSources } from './cached-sources.ts';
import { ContentFolder } from './content-folder.ts';
import type { Peers, Source } from './download.ts';
import { type HostsFolderOptions, writeHosts } from './hosts-folder.ts';
import { type Mirror, startMirror } from './mirror.ts';
import { PeerClient } from './peer-client.ts';
import { SharedBlobs } from './shared-blobs.ts';
import { StandIns } from './stand-ins.ts';

/** An image arrives as several blobs, so changes within this time are reported together. */
const settleMs = 100;

export interface ImageSharingOptions {
  /** containerd's data directory (`/var/lib/containerd`). */
  readonly containerdRoot: string;
  /** If absent, containerd does not pull from other nodes, but they can still pull from this one. */
  readonly hosts?: HostsFolderOptions | undefined;
  readonly certificates: ReloadingCertificates;
  /** The client for the cluster's cache of other registries. If absent, the cache is not used. */
  readonly cache?: CacheClient | undefined;
  /** Queries the masters for a source. Returns undefined if no other node has the blob. */
  readonly find: (digest: string, failed: readonly string[]) => Promise<Source | undefined>;
  /**
   * Called with the hexadecimal digests of this node's stored blobs, except those known to be damaged, at startup and
   * shortly after changes.
   */
  readonly onContent: (digests: readonly string[]) => void;
  readonly logger: Logger;
}

export class ImageSharing {
  readonly #options: ImageSharingOptions;
  readonly #content: ContentFolder;
  readonly #peers: PeerClient;
  readonly #blobs: SharedBlobs;
  #mirror: Mirror | undefined;
  readonly #names = new StandIns();
  readonly #cached: CachedSources | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  private constructor(options: ImageSharingOptions) {
    const { containerdRoot, certificates, find, cache, logger } = options;
    this.#options = options;
    this.#content = new ContentFolder(containerdRoot, logger);
    this.#peers = new PeerClient(certificates);
    const nodes: Peers = {
      find,
      fetch: (source, digest, offset, signal) => this.#peers.fetch(source, digest, offset, signal),
    };
    this.#cached = cache && new CachedSources(nodes, cache);
    this.#blobs = new SharedBlobs({ content: this.#content, peers: this.#cached ?? nodes, logger });
  }

  /** @throws Error if containerd's directory cannot be watched or the mirror cannot listen */
  static async start(options: ImageSharingOptions): Promise<ImageSharing> {
    const sharing = new ImageSharing(options);
    await sharing.#content.watch(() => sharing.#reportSoon());
    const onAsked: CachedSources['remember'] = (...asked) => sharing.#cached?.remember(...asked);
    if (options.hosts) sharing.#mirror = await startMirror(sharing.#blobs, sharing.#names, options.logger, onAsked);
    await sharing.prepare();
    await sharing.#report();
    return sharing;
  }

  /** Call this before containerd pulls an image, to apply the operator's latest registry configuration. */
  async prepare(): Promise<void> {
    const { hosts, logger } = this.#options;
    if (!hosts || !this.#mirror) return;
    await writeHosts(hosts, { ...this.#mirror, resolves: this.#names.isNeeded }).catch((error: unknown) =>
      logger.error({ err: error }, "cannot update containerd's registry configuration"),
    );
  }

  /** While `pull` runs, the mirror resolves `name` to `digest`, so that containerd does not need the registry. */
  during<T>(name: string, digest: string, pull: () => Promise<T>): Promise<T> {
    return this.#names.during(name, digest, async () => {
      await this.prepare();
      return pull();
    });
  }

  /** Opens a blob for another node. The caller must close it. */
  offer(digest: string): Promise<Blob | undefined> {
    return this.#blobs.offer(digest);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#content.stop();
    this.#mirror?.close();
    this.#peers.close();
  }

  #reportSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.#report();
    }, settleMs);
  }

  async #report(): Promise<void> {
    try {
      const digests = await this.#content.list();
      if (!this.#isStopped) this.#options.onContent(digests);
    } catch (error) {
      this.#options.logger.warn({ err: error }, 'cannot list the image blobs of this node');
    }
  }
}
