/**
 * A timeout that doubles each time it expires, up to four times its base, and resets after a fast response. Pure. An
 * agent that changes masters sends the new master a Hello and every pod status. With a fixed timeout, agents would keep
 * overloaded masters overloaded by moving between them.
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
