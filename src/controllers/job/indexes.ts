/**
 * Sets of completion indexes, written as in a Job's status: `1,3-5,7`. They are kept as ranges, so `0-2147483646` costs
 * as little as `0`. Pure.
 */
import { SetMethods } from './set-methods.ts';

/** A range of indexes that includes both ends. */
type Range = readonly [first: number, last: number];

export class IndexSet extends SetMethods {
  /** The ranges in ascending order. No two overlap or touch. */
  readonly ranges: readonly Range[];
  readonly size: number;

  /** The ranges may be empty, overlap and come in any order. */
  constructor(ranges: readonly Range[] = []) {
    super();
    const merged: [number, number][] = [];
    for (const [first, last] of ranges.filter(([a, b]) => a <= b).sort(([a], [b]) => a - b)) {
      const previous = merged.at(-1);
      if (previous && first <= previous[1] + 1) previous[1] = Math.max(previous[1], last);
      else merged.push([first, last]);
    }
    this.ranges = merged;
    this.size = merged.reduce((sum, [first, last]) => sum + last - first + 1, 0);
  }

  has(index: number): boolean {
    let low = 0;
    for (let high = this.ranges.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.ranges[middle]![1] < index) low = middle + 1;
      else high = middle;
    }
    return low < this.ranges.length && this.ranges[low]![0] <= index;
  }

  with(indexes: readonly number[]): IndexSet {
    return new IndexSet([...this.ranges, ...indexes.map((index): Range => [index, index])]);
  }

  /** @deprecated Pass an IndexSet. */
  union<Other>(other: ReadonlySetLike<Other> & { readonly ranges?: never }): Set<number | Other>;
  union(other: IndexSet): IndexSet;
  union(other: IndexSet | ReadonlySetLike<unknown>): IndexSet | Set<unknown> {
    if (!(other instanceof IndexSet)) return new Set(this).union(other);
    return new IndexSet([...this.ranges, ...other.ranges]);
  }

  without(other: IndexSet): IndexSet {
    const end = (this.ranges.at(-1)?.[1] ?? -1) + 1;
    return this.complement(end).union(other).complement(end);
  }

  below(end: number): IndexSet {
    return new IndexSet(this.ranges.map(([first, last]) => [first, Math.min(last, end - 1)]));
  }

  /** The indexes from 0 to `end - 1` that are not in this set. */
  complement(end: number): IndexSet {
    const starts = [0, ...this.ranges.map(([, last]) => last + 1)];
    return new IndexSet(starts.map((first, at) => [first, Math.min(this.ranges[at]?.[0] ?? end, end) - 1]));
  }

  /** Yields the indexes in ascending order. There may be billions, so the caller must stop early. */
  *ascending(): Generator<number> {
    for (const [first, last] of this.ranges) for (let index = first; index <= last; index++) yield index;
  }

  /** @deprecated Use {@link with}, which leaves this set unchanged. */
  add(index: number): this {
    return Object.assign(this, this.with([index]));
  }

  /** @deprecated Use {@link without}, which leaves this set unchanged. */
  delete(index: number): boolean {
    const had = this.has(index);
    Object.assign(this, this.without(new IndexSet([[index, index]])));
    return had;
  }

  /** @deprecated Use a new set. */
  clear(): void {
    Object.assign(this, new IndexSet());
  }
}

export function toIndexSet(indexes: IndexSet | ReadonlySet<number>): IndexSet {
  return indexes instanceof IndexSet ? indexes : new IndexSet().with([...indexes]);
}

export function readIndexes(text: string | undefined): IndexSet {
  return new IndexSet(
    (text ? text.split(',') : []).map((part) => {
      const [first = 0, last = first] = part.split('-').map(Number);
      return [first, last];
    }),
  );
}

/** Formats the set as in a Job's status. Three or more consecutive indexes are written as a range. */
export function writeIndexes(indexes: IndexSet | ReadonlySet<number>): string {
  const { ranges } = toIndexSet(indexes);
  return ranges
    .map(([first, last]) => (first === last ? first : `${first}${last - first === 1 ? ',' : '-'}${last}`))
    .join(',');
}
