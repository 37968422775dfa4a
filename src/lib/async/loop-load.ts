/** Measures the utilization of this thread's event loop, for callers that can postpone work. */
import { performance } from 'node:perf_hooks';

/** The sampling window. A shorter one would be noisy, because one garbage collection could fill it. */
const windowMs = 250;
/** The utilization at which the loop counts as busy. */
const busyShare = 0.3;

export class LoopLoad {
  #until = performance.eventLoopUtilization();
  #share = 0;

  /** Samples the utilization for the lifetime of the thread. */
  constructor() {
    setInterval(() => {
      const now = performance.eventLoopUtilization();
      this.#share = performance.eventLoopUtilization(now, this.#until).utilization;
      this.#until = now;
    }, windowMs).unref();
  }

  get isBusy(): boolean {
    return this.#share >= busyShare;
  }
}
