/**
 * Removes duplicate lines when a log resumes. The client requests all lines since the last known time, so the server
 * resends some: several lines can share a timestamp, and times are compared only to the millisecond.
 */
import { timeOf } from './line.ts';

export class Overlap {
  /** The latest line's time, truncated to milliseconds as the server compares it. */
  #latestMs = Number.NEGATIVE_INFINITY;
  /** The lines received since the first one with that time, in order. */
  #known: string[] = [];
  /** The index in `#known` of the next expected duplicate, or undefined if none is expected. */
  #repeated: number | undefined;

  /** The value for `sinceTime`, or undefined before the first line. */
  get since(): string | undefined {
    return Number.isFinite(this.#latestMs) ? new Date(this.#latestMs).toISOString() : undefined;
  }

  /** Must be called when the log is requested again from {@link since}. */
  begin(): void {
    this.#repeated = this.#known.length > 0 ? 0 : undefined;
  }

  /** Returns the lines that are new. `isGap` means that lines may be missing before them. */
  take(lines: readonly string[]): { readonly fresh: readonly string[]; readonly isGap: boolean } {
    let isGap = false;
    let at = 0;
    while (this.#repeated !== undefined && at < lines.length) {
      const isFirst = this.#repeated === 0;
      // The first lines with that time may have been rotated away, so search for the start.
      const found = isFirst ? this.#known.indexOf(lines[at]!) : this.#repeated;
      if (found >= 0 && this.#known[found] === lines[at]) {
        this.#repeated = found + 1;
        at++;
      } else {
        isGap = isFirst;
        this.#repeated = undefined;
      }
      if (this.#repeated === this.#known.length) this.#repeated = undefined;
    }
    const fresh = lines.slice(at);
    for (const line of fresh) this.#remember(line);
    return { fresh, isGap };
  }

  #remember(line: string): void {
    const timeMs = Math.floor(timeOf(line.slice(0, line.indexOf(' '))));
    if (timeMs > this.#latestMs) {
      this.#latestMs = timeMs;
      this.#known = [];
    }
    this.#known.push(line);
  }
}
