/** How busy this thread's event loop is, for those who can leave work for later. */
import { performance } from 'node:perf_hooks';

/** A shorter time says little: one garbage collection would fill it. */
const windowMs = 250;
/** From this share of its time on it is busy. */
const busyShare = 0.3;

export class LoopLoad {
  #until = performance.eventLoopUtilization();
  #share = 0;

  /** Looks at itself for as long as the thread runs. */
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
