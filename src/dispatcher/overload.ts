/** Detects whether this master is overloaded. Agents are informed, so that they wait instead of switching masters. */
import { performance } from 'node:perf_hooks';
import { overloadedShare, overloadSamples } from './limits.ts';

export class Overload {
  #until = performance.eventLoopUtilization();
  #calmSamples = overloadSamples;

  /**
   * Whether any of the last `overloadSamples` samples was busy. One calm sample is not enough, because a master's work
   * comes in waves.
   */
  get isOverloaded(): boolean {
    return this.#calmSamples < overloadSamples;
  }

  sample(): void {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, this.#until);
    this.#until = now;
    this.#calmSamples = utilization >= overloadedShare ? 0 : this.#calmSamples + 1;
  }
}
