/**
 * Images of this node's containerd for other nodes, and theirs for it (docs/use/images.md): what one node has, all have. Everything goes by digest, over the
 * members' own TLS; masters say who has what.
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

/** Images come as several blobs at once; they are told of together. */
const settleMs = 100;

export interface ImageSharingOptions {
  /** containerd's data (`/var/lib/containerd`). */
  readonly containerdRoot: string;
  /** Absent: containerd does not ask other nodes; they may ask this one. */
  readonly hosts?: HostsFolderOptions | undefined;
  readonly certificates: ReloadingCertificates;
  /** Images of other registries that the cluster keeps. Absent: none. */
  readonly cache?: CacheClient | undefined;
  /** Asks the masters. Undefined: no other node has the blob. */
  readonly find: (digest: string, failed: readonly string[]) => Promise<Source | undefined>;
  /** All that this node can give, as hexadecimal digests: at the beginning and after every change. */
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

  /** @throws Error when containerd's folder cannot be followed */
  static async start(options: ImageSharingOptions): Promise<ImageSharing> {
    const sharing = new ImageSharing(options);
    await sharing.#content.watch(() => sharing.#tellSoon());
    const onAsked: CachedSources['remember'] = (...asked) => sharing.#cached?.remember(...asked);
    if (options.hosts) sharing.#mirror = await startMirror(sharing.#blobs, sharing.#names, options.logger, onAsked);
    await sharing.prepare();
    await sharing.#tell();
    return sharing;
  }

  /** Before containerd pulls an image: what the operator has configured since is to count. */
  async prepare(): Promise<void> {
    const { hosts, logger } = this.#options;
    if (!hosts || !this.#mirror) return;
    await writeHosts(hosts, { ...this.#mirror, resolves: this.#names.isNeeded }).catch((error: unknown) =>
      logger.error({ err: error }, "containerd's list of registries is not up to date"),
    );
  }

  /** During `pull` the mirror says what `name` stands for, in place of its registry. */
  during<T>(name: string, digest: string, pull: () => Promise<T>): Promise<T> {
    return this.#names.during(name, digest, async () => {
      await this.prepare();
      return pull();
    });
  }

  /** For another node. The caller closes it. */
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

  #tellSoon(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      void this.#tell();
    }, settleMs);
  }

  async #tell(): Promise<void> {
    try {
      const digests = await this.#content.list();
      if (!this.#isStopped) this.#options.onContent(digests);
    } catch (error) {
      this.#options.logger.warn({ err: error }, 'images of this node cannot be listed');
    }
  }
}
