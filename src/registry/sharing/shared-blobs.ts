/** Serves this node's blobs to other nodes, and fetches blobs from them. It stores nothing itself; containerd does. */
import type { Logger } from '../../lib/logger.ts';
import type { Blob } from './blob.ts';
import type { ContentFolder } from './content-folder.ts';
import { Download, type Peers } from './download.ts';

export interface SharedBlobsOptions {
  readonly content: Pick<ContentFolder, 'open' | 'openArriving'>;
  readonly peers: Peers;
  readonly logger: Logger;
}

export class SharedBlobs {
  readonly #options: SharedBlobsOptions;

  constructor(options: SharedBlobsOptions) {
    this.#options = options;
  }

  /**
   * Opens a blob for another node. Returns undefined if there is neither an intact stored copy nor a download of known
   * size. The caller must close it.
   */
  async offer(digest: string): Promise<Blob | undefined> {
    const { content } = this.#options;
    // Check the store again, because the download may have completed between the two lookups.
    return (await content.open(digest)) ?? (await content.openArriving(digest)) ?? content.open(digest);
  }

  /**
   * Fetches a blob from another node, or from the cluster's cache, for the local containerd, which will read from
   * `offset`. Returns undefined if no source provides it. The caller must close it.
   */
  fetch(digest: string, offset?: number): Promise<Blob | undefined> {
    const { peers, logger } = this.#options;
    return Download.begin(digest, peers, logger, offset);
  }

  /** Opens a blob from this node, or else from another node or the cluster's cache. The caller must close it. */
  async get(digest: string): Promise<Blob | undefined> {
    return (await this.#options.content.open(digest)) ?? this.fetch(digest);
  }
}
