/**
 * Per-key exponential backoff for repeated failures. Keys that have not failed for a while are dropped. A new leader
 * starts with no history.
 */
import { backoffMs } from '../../lib/async/backoff.ts';

interface Failure {
  readonly count: number;
  readonly atMs: number;
}

export class FailureBackoff {
  readonly #baseMs: number;
  readonly #maxMs: number;
  readonly #failures = new Map<string, Failure>();

  constructor(baseMs: number, maxMs: number) {
    this.#baseMs = baseMs;
    this.#maxMs = maxMs;
  }

  /** Returns the remaining backoff, or 0 if it has expired or no failure is recorded for the key. */
  remainingMs(key: string, nowMs: number): number {
    const failure = this.#failures.get(key);
    return failure ? Math.max(0, failure.atMs + backoffMs(failure.count - 1, this.#baseMs, this.#maxMs) - nowMs) : 0;
  }

  failed(key: string, nowMs: number): void {
    for (const [other, { atMs }] of this.#failures) {
      if (nowMs - atMs < 2 * this.#maxMs) break;
      this.#failures.delete(other);
    }
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    // Reinsert the key, so that the map stays ordered by time.
    this.#failures.delete(key);
    this.#failures.set(key, { count, atMs: nowMs });
  }
}
