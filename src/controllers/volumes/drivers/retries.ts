/** Per-key exponential backoff for failed or unfinished driver work, which limits driver load and repeated events. */

import { backoffMs } from '../../../lib/async/backoff.ts';
import type { Clock } from '../../../lib/clock.ts';

const firstMs = 1_000;
const maxMs = 5 * 60_000;
/** Above this many keys, entries that have not been retried for long are dropped. Their objects are usually gone. */
const manyKeys = 1_000;

export class Retries {
  readonly #clock: Clock;
  readonly #failed = new Map<string, { readonly failures: number; readonly atMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the remaining backoff, or 0 if the key may be tried now. */
  leftMs(key: string): number {
    return Math.max(0, (this.#failed.get(key)?.atMs ?? 0) - this.#clock.monotonicMs());
  }

  /** Records a failure and returns the backoff, which doubles each time up to `mostMs`. */
  failed(key: string, mostMs = maxMs): number {
    const failures = (this.#failed.get(key)?.failures ?? 0) + 1;
    const waitMs = backoffMs(failures - 1, firstMs, mostMs);
    const nowMs = this.#clock.monotonicMs();
    this.#failed.set(key, { failures, atMs: nowMs + waitMs });
    if (this.#failed.size > manyKeys)
      for (const [old, { atMs }] of this.#failed) if (atMs + maxMs < nowMs) this.#failed.delete(old);
    return waitMs;
  }

  forget(key: string): void {
    this.#failed.delete(key);
  }
}
