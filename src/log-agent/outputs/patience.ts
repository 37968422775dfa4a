/**
 * An adaptive timeout that doubles each time it expires, up to `maxFactor` times its first value, so that an overloaded
 * receiver can finish a batch instead of receiving it again and again. Pure.
 */
const maxFactor = 16;

export class Patience {
  readonly #firstMs: number;
  #factor = 1;

  constructor(firstMs: number) {
    this.#firstMs = firstMs;
  }

  get ms(): number {
    return this.#firstMs * this.#factor;
  }

  wasLate(): void {
    this.#factor = Math.min(this.#factor * 2, maxFactor);
  }

  /** Halves the timeout instead of resetting it, because a slow receiver is likely to be slow again. */
  wasInTime(): void {
    this.#factor = Math.max(this.#factor / 2, 1);
  }
}
