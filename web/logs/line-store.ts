/** The newest lines of all logs that are shown together, in order of time. */
import type { LogLine } from './line.ts';

export interface Limits {
  readonly lines: number;
  readonly characters: number;
}

export class LineStore {
  readonly #limits: Limits;
  #lines: LogLine[] = [];
  #characters = 0;
  #dropped = 0;

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  get lines(): readonly LogLine[] {
    return this.#lines;
  }

  /** The number of older lines that have been dropped, which is also the number of the first line. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Inserts consecutive lines of one log. Lines with the same time stay in arrival order. */
  add(added: readonly LogLine[]): void {
    const [first] = added;
    if (!first) return;
    const later = this.#lines.splice(this.#placeAfter(first.timeMs));
    let next = 0;
    for (const line of added) {
      while (next < later.length && later[next]!.timeMs <= line.timeMs) this.#lines.push(later[next++]!);
      this.#lines.push(line);
      this.#characters += line.text.length;
    }
    while (next < later.length) this.#lines.push(later[next++]!);
    this.#trim();
  }

  /** Returns the index after all lines with this time or an earlier one. */
  #placeAfter(timeMs: number): number {
    let low = 0;
    let high = this.#lines.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#lines[middle]!.timeMs <= timeMs) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #trim(): void {
    let excess = Math.max(0, this.#lines.length - this.#limits.lines);
    for (const { text } of this.#lines.slice(0, excess)) this.#characters -= text.length;
    while (this.#characters > this.#limits.characters && excess < this.#lines.length)
      this.#characters -= this.#lines[excess++]!.text.length;
    if (excess === 0) return;
    this.#lines = this.#lines.slice(excess);
    this.#dropped += excess;
  }
}
