/**
 * Keeps a loop's passes from starving the informers. A pass that reads a whole namespace uses up the informers' time
 * slice, so they would deliver one change per pass, and each change would trigger another pass.
 */

import { backlogsDone } from '../../lib/async/time-slices.ts';
import type { Clock } from '../../lib/clock.ts';

/** A loop yields after it has computed for this long. */
const quantumMs = 4;
/** While informers have a backlog, they get this many times as long as the loop took. */
const pauseFactor = 3;
const maxPauseMs = 250;

export class CpuShare {
  readonly #clock: Clock;
  #usedMs = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts the time until `pass` first waits, which is where controllers read their caches and plan. */
  async run<T>(pass: () => Promise<T>): Promise<T> {
    while (this.#pause) await this.#pause;
    const startMs = this.#clock.monotonicMs();
    const result = pass();
    this.#usedMs += this.#clock.monotonicMs() - startMs;
    if (this.#usedMs >= quantumMs)
      this.#pause = backlogsDone(Math.min(maxPauseMs, pauseFactor * this.#usedMs)).then(() => {
        this.#usedMs = 0;
        this.#pause = undefined;
      });
    return result;
  }
}
