/**
 * Slowly and repeatedly verifies the retained log and the snapshot file. Bit rot is thus found while other members
 * still have the data, and not only when this member restarts or must send it. All reads run on the thread pool.
 *
 * Data in RocksDB's memory or the page cache is read from there; only evicted data comes from the disk.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SnapshotMeta } from './core/types.ts';
import { StorageError } from './log-storage.ts';
import { snapshotPath, verifySnapshot } from './snapshot-file.ts';
import { TokenBucket } from './token-bucket.ts';

export const defaultScrubBytesPerSecond = 4 << 20;
/** The pause between two complete scrubs. */
export const scrubPauseMs = 10 * 60_000;
const burstBytes = 1 << 20;

/** The part of the log storage that can be scrubbed. */
export interface ScrubbedLog {
  snapshot(): SnapshotMeta;
  packs(): readonly number[];
  /**
   * Resolves with the number of bytes read.
   *
   * @throws StorageError if the pack is damaged, missing or unreadable
   */
  verifyPack(first: number): Promise<number>;
}

export interface ScrubberOptions {
  readonly log: ScrubbedLog;
  readonly dataDir: string;
  readonly bytesPerSecond: number;
  readonly pauseMs: number;
  /** Called with the first error, which is damage or a failed read. The scrubber then stops. */
  readonly onDamage: (error: StorageError) => void;
  readonly nowMs?: () => number;
}

export class Scrubber {
  readonly #options: ScrubberOptions;
  readonly #stop = new AbortController();
  readonly #bucket: TokenBucket;
  readonly #nowMs: () => number;
  /** Bytes read since the start. */
  readBytes = 0;
  rounds = 0;

  constructor(options: ScrubberOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
    this.#bucket = new TokenBucket(burstBytes, this.#nowMs());
    this.#run().catch((error: unknown) => {
      if (!this.#stop.signal.aborted) options.onDamage(error as StorageError);
    });
  }

  stop(): void {
    this.#stop.abort();
  }

  async #run(): Promise<void> {
    for (;;) {
      await this.#round();
      this.rounds++;
      await sleep(this.#options.pauseMs, undefined, { signal: this.#stop.signal, ref: false });
    }
  }

  async #round(): Promise<void> {
    const { log } = this.#options;
    for (const first of log.packs()) await this.#pace(await log.verifyPack(first));
    const snapshot = log.snapshot();
    if (snapshot.index === 0) return;
    try {
      await verifySnapshot(snapshotPath(this.#options.dataDir, snapshot), snapshot, (bytes) => this.#pace(bytes));
    } catch (error) {
      // Ignore the error if a newer snapshot has replaced this one, whose file may have been deleted.
      if (error instanceof StorageError && log.snapshot().index === snapshot.index) throw error;
      if (!(error instanceof StorageError)) throw error;
    }
  }

  async #pace(bytes: number): Promise<void> {
    this.readBytes += bytes;
    const pauseMs = this.#bucket.take(bytes, this.#options.bytesPerSecond, this.#nowMs());
    if (pauseMs >= 1) await sleep(pauseMs, undefined, { signal: this.#stop.signal, ref: false });
    this.#stop.signal.throwIfAborted();
  }
}
