/**
 * Paces the writing of a local snapshot. Client requests do not wait for a snapshot, so they take priority on the
 * thread and the disk. Writing is rate-limited, and pauses after a leader change: all members write snapshots at about
 * the same time, and the requests that waited for a leader arrive in a burst. The caller passes the time and does the
 * waiting.
 */
import { TokenBucket } from './token-bucket.ts';

/** A snapshot up to this size is not rate-limited. */
const unpacedBytes = 8 << 20;
/** A snapshot up to this size does not pause after a leader change. */
const smallBytes = 1 << 20;
const restMs = 1_000;
/**
 * The limit on a snapshot's total pause after leader changes. The log keeps growing even if the leader changes
 * constantly.
 */
const mostRestMs = 5_000;

export class SnapshotPace {
  readonly #bytesPerSecond: number;
  readonly #bucket: TokenBucket;
  #bytes = 0;
  #restLeftMs = mostRestMs;

  constructor(bytesPerSecond: number, nowMs: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.#bucket = new TokenBucket(unpacedBytes, nowMs);
  }

  /**
   * Returns the milliseconds to pause after writing `bytes`. `leaderChangedMs` is when a leader was last lost or
   * elected.
   */
  wrote(bytes: number, nowMs: number, leaderChangedMs: number): number {
    this.#bytes += bytes;
    const wantedMs = this.#bytes > smallBytes ? Math.max(0, leaderChangedMs + restMs - nowMs) : 0;
    const restsMs = Math.min(wantedMs, this.#restLeftMs);
    this.#restLeftMs -= restsMs;
    return Math.max(restsMs, this.#bucket.take(bytes, this.#bytesPerSecond, nowMs));
  }
}
