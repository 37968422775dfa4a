/**
 * How fast a member writes a snapshot of its own. Nobody waits for it: writes of clients go first, on the thread and on the disk. So it has a rate, and
 * it rests while a leader is replaced: all members write theirs at the same time, and what has waited for the leader comes at once. Pure.
 */
import { TokenBucket } from './token-bucket.ts';

/** A snapshot up to this size has no rate. */
const unpacedBytes = 8 << 20;
/** And one up to this size is written at once, whatever happens. */
const smallBytes = 1 << 20;
const restMs = 1_000;
/** Of one snapshot: the log grows meanwhile, also where leaders change all the time. */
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

  /** For how many ms to pause after so much more was written. `leaderChangedMs`: when a leader was last lost or found. */
  wrote(bytes: number, nowMs: number, leaderChangedMs: number): number {
    this.#bytes += bytes;
    const wantedMs = this.#bytes > smallBytes ? Math.max(0, leaderChangedMs + restMs - nowMs) : 0;
    const restsMs = Math.min(wantedMs, this.#restLeftMs);
    this.#restLeftMs -= restsMs;
    return Math.max(restsMs, this.#bucket.take(bytes, this.#bytesPerSecond, nowMs));
  }
}
