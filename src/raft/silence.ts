/**
 * Measures how long another thread has been unresponsive. A pause of the measuring thread counts for at most two ping
 * intervals, because a pause or CPU starvation of the whole process says nothing about the other thread. It is pure:
 * the caller passes the time.
 */
export class Silence {
  readonly #intervalMs: number;
  #lastMs: number;
  #silentMs = 0;

  /** `intervalMs` is the expected interval between pings. */
  constructor(intervalMs: number, nowMs: number) {
    this.#intervalMs = intervalMs;
    this.#lastMs = nowMs;
  }

  /** Records a ping, and returns how long the other thread has been silent. */
  asked(nowMs: number): number {
    // A late timer means that this thread did not run, so the increment is capped.
    this.#silentMs += Math.min(nowMs - this.#lastMs, 2 * this.#intervalMs);
    this.#lastMs = nowMs;
    return this.#silentMs;
  }

  answered(): void {
    this.#silentMs = 0;
  }
}
