/**
 * Keeps a control loop from starving the informers. A reconcile that reads a whole namespace uses up the informers'
 * time slice, so they would deliver one change per reconcile, and each change would trigger another reconcile.
 */

import { backlogsDone } from '../../lib/async/time-slices.ts';
import type { Clock } from '../../lib/clock.ts';

/** A loop yields once its reconciles have computed for this long in total since its last pause. */
const quantumMs = 4;
/** While informers have a backlog, the loop pauses for up to this multiple of the time that it computed. */
const pauseFactor = 3;
const maxPauseMs = 250;

export class CpuShare {
  readonly #clock: Clock;
  #usedMs = 0;
  #pause: Promise<void> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs the reconcile `pass`, after any pause. Only the time until its first `await` is counted, because that is where
   * most controllers read their caches and plan.
   */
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
