/**
 * A timeout that doubles each time it expires, and resets after a fast response. Pure.
 *
 * Leaving a master costs the next one a Hello and every status. With a fixed timeout, agents would keep overloaded
 * masters overloaded by moving between them.
 */
const maxFactor = 4;

export class Patience {
  readonly #baseMs: number;
  #factor = 1;

  constructor(baseMs: number) {
    this.#baseMs = baseMs;
  }

  get timeoutMs(): number {
    return this.#baseMs * this.#factor;
  }

  expired(): void {
    this.#factor = Math.min(maxFactor, 2 * this.#factor);
  }

  answered(afterMs: number): void {
    if (afterMs < this.#baseMs / 2) this.#factor = 1;
  }
}
