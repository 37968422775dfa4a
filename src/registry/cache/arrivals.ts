/** Tracks blob downloads from other registries, so that concurrent readers share one download. */
import type { Logger } from '../../lib/logger.ts';
import type { Blob } from '../sharing/blob.ts';
import type { SourceAnswer } from '../sharing/download.ts';
import { Arrival } from './arrival.ts';

/** A download without readers is kept for this long, because readers may return before the blob is stored on nodes. */
const idleMs = 15_000;

interface Kept {
  readonly arrival: Arrival;
  readers: number;
  timer: NodeJS.Timeout | undefined;
}

export interface ArrivalsOptions {
  /**
   * Fetches a blob starting at `offset`.
   *
   * @throws Error if it is currently unavailable
   */
  readonly fetch: (digest: string, offset: number, signal: AbortSignal) => Promise<SourceAnswer>;
  /** The directory for temporary files. */
  readonly folder: string;
  readonly logger: Logger;
}

export class Arrivals {
  readonly #options: ArrivalsOptions;
  readonly #arrivals = new Map<string, Kept>();

  constructor(options: ArrivalsOptions) {
    this.#options = options;
  }

  /** Returns undefined if the download cannot be started. The caller must close the result. */
  fetch(digest: string): Promise<Blob | undefined> {
    return this.#read(digest, this.#arrivals.get(digest) ?? this.#begin(digest));
  }

  async stop(): Promise<void> {
    const all = [...this.#arrivals.values()];
    this.#arrivals.clear();
    for (const { timer } of all) clearTimeout(timer);
    await Promise.all(all.map(({ arrival }) => arrival.stop()));
  }

  #begin(digest: string): Kept {
    const { fetch, folder, logger } = this.#options;
    const own = (offset: number, signal: AbortSignal) => fetch(digest, offset, signal);
    const kept: Kept = { arrival: new Arrival({ digest, fetch: own, folder, logger }), readers: 0, timer: undefined };
    this.#arrivals.set(digest, kept);
    void kept.arrival.ended.then((isWhole) => {
      // Forget a failed download, so that the next request starts a new one.
      if (!isWhole) this.#forget(digest, kept);
    });
    return kept;
  }

  async #read(digest: string, kept: Kept): Promise<Blob | undefined> {
    clearTimeout(kept.timer);
    kept.readers++;
    let isOpen = true;
    const close = () => {
      if (!isOpen) return;
      isOpen = false;
      kept.readers--;
      if (kept.readers > 0) return;
      if (this.#arrivals.get(digest) !== kept) void kept.arrival.stop();
      else kept.timer = setTimeout(() => this.#forget(digest, kept), idleMs).unref();
    };
    const blob = await kept.arrival.blob();
    if (!blob) close();
    return blob && { ...blob, close };
  }

  #forget(digest: string, kept: Kept): void {
    if (this.#arrivals.get(digest) === kept) this.#arrivals.delete(digest);
    if (kept.readers === 0) void kept.arrival.stop();
  }
}
