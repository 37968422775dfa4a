/**
 * A pure token bucket; the caller passes the time. A take may overdraw the bucket, and returns the pause that repays
 * the debt.
 */
export class TokenBucket {
  readonly #burst: number;
  #tokens: number;
  #atMs: number;

  /** Starts full, with `burst` tokens. */
  constructor(burst: number, nowMs: number) {
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = nowMs;
  }

  /** Takes `amount` tokens, refilled at `perSecond`. Returns the milliseconds that the caller must pause. */
  take(amount: number, perSecond: number, nowMs: number): number {
    this.#tokens = Math.min(this.#burst, this.#tokens + ((nowMs - this.#atMs) * perSecond) / 1000) - amount;
    this.#atMs = nowMs;
    return this.#tokens >= 0 ? 0 : (-this.#tokens * 1000) / perSecond;
  }
}
