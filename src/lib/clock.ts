/** An injectable clock, so that tests and the simulator control time. */
export interface Clock {
  /**
   * Wall-clock milliseconds since 1970. Use it for timestamps and for comparisons with them. It can jump, so measure
   * durations with `monotonicMs`.
   */
  nowMs(): number;
  /** Monotonic milliseconds since an arbitrary point. For durations and deadlines. */
  monotonicMs(): number;
  /** Runs `callback` once after `delayMs`; the returned function cancels it. */
  setTimer(delayMs: number, callback: () => void): () => void;
}

export const systemClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer(delayMs, callback) {
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
};

/** The largest clock difference that is assumed between healthy machines. */
const maxSkewMs = 60_000;

/**
 * Whether the recorded time of a past event is more than `maxSkewMs` in the future, which means that a clock was or is
 * wrong.
 */
export function isFromFuture(recordedMs: number, nowMs: number): boolean {
  return recordedMs > nowMs + maxSkewMs;
}

/** A clock for tests, whose time passes only through `advance`. Timers fire in order of their deadline. */
export class ManualClock implements Clock {
  /** Added to the wall clock only, to simulate a wrong system time. */
  wallOffsetMs = 0;
  #nowMs: number;
  #timers: { atMs: number; sequence: number; callback: () => void }[] = [];
  #sequence = 0;

  constructor(startMs = 0) {
    this.#nowMs = startMs;
  }

  nowMs(): number {
    return this.#nowMs + this.wallOffsetMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  setTimer(delayMs: number, callback: () => void): () => void {
    const timer = { atMs: this.#nowMs + Math.max(0, delayMs), sequence: this.#sequence++, callback };
    this.#timers.push(timer);
    return () => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
  }

  /** Moves time forward by `durationMs` and runs the timers that become due, including those set by their callbacks. */
  advance(durationMs: number): void {
    const endMs = this.#nowMs + durationMs;
    for (;;) {
      const due = this.#timers
        .filter((timer) => timer.atMs <= endMs)
        .sort((a, b) => a.atMs - b.atMs || a.sequence - b.sequence)[0];
      if (!due) break;
      this.#timers = this.#timers.filter((timer) => timer !== due);
      this.#nowMs = Math.max(this.#nowMs, due.atMs);
      due.callback();
    }
    this.#nowMs = endMs;
  }
}
