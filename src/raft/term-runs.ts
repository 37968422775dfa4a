/**
 * The terms of a range of the log, run-length encoded because terms rarely change.
 *
 * Invariant: runs ascend in index and term, and the first run starts at the first known index.
 */
import { assert } from '../lib/assert.ts';

export class TermRuns {
  #runs: { first: number; term: number }[];

  constructor(index: number, term: number) {
    this.#runs = [{ first: index, term }];
  }

  /** Returns the term of `index`, which must not be beyond the last added entry. */
  term(index: number): number | undefined {
    let low = 0;
    let high = this.#runs.length - 1;
    if (index < this.#runs[0]!.first) return undefined;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.#runs[middle]!.first <= index) low = middle;
      else high = middle - 1;
    }
    return this.#runs[low]!.term;
  }

  add(index: number, term: number): void {
    const last = this.#runs.at(-1)!;
    assert(
      term >= last.term && index >= last.first,
      'an appended entry has a lower term or index than an earlier entry',
      { index, term, last },
    );
    if (term > last.term) this.#runs.push({ first: index, term });
  }

  /** Drops the runs from `index` on. `index` must be after the first known index. */
  truncateFrom(index: number): void {
    while (this.#runs.length > 1 && this.#runs.at(-1)!.first >= index) this.#runs.pop();
  }

  /** Drops everything before `index`. */
  cutTo(index: number): void {
    const term = this.term(index)!;
    this.#runs = [{ first: index, term }, ...this.#runs.filter((run) => run.first > index)];
  }
}
