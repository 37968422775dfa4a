import type { Clock } from '../clock.ts';

/**
 * Releases callers in batches, at most once per `intervalMs`. The first caller after a pause proceeds at once. Use it
 * for work that is cheaper in bulk.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  #lastMs = Number.NEGATIVE_INFINITY;
  #next: Promise<void> | undefined;

  constructor(clock: Clock, intervalMs: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
  }

  /** Returns a promise to wait for, or undefined if the caller may proceed at once. */
  turn(): Promise<void> | undefined {
    if (this.#next) return this.#next;
    const nowMs = this.#clock.monotonicMs();
    const waitMs = this.#lastMs + this.#intervalMs - nowMs;
    if (waitMs <= 0) {
      this.#lastMs = nowMs;
      return undefined;
    }
    this.#next = new Promise((resolve) => {
      this.#clock.setTimer(waitMs, () => {
        this.#next = undefined;
        this.#lastMs = this.#clock.monotonicMs();
        resolve();
      });
    });
    return this.#next;
  }
}
