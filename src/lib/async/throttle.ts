import type { Clock } from '../clock.ts';

/**
 * Lets those who come close after each other go on together, at most once in `intervalMs`. The first after a pause goes at once.
 * For work that costs less in bulk, on a thread that has better things to do than to start it many times.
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

  /** Undefined: now. */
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
