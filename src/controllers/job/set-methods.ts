/**
 * The methods of `Set` that callers of release 8b724f9 use on an `IndexSet`. The controller uses none of them, because
 * they visit every index.
 */
export abstract class SetMethods {
  abstract ascending(): Generator<number>;

  get [Symbol.toStringTag](): string {
    return 'IndexSet';
  }

  [Symbol.iterator](): Generator<number> {
    return this.ascending();
  }

  values(): Generator<number> {
    return this.ascending();
  }

  keys(): Generator<number> {
    return this.ascending();
  }

  *entries(): Generator<[number, number]> {
    for (const index of this) yield [index, index];
  }

  forEach(visit: (index: number, key: number, set: this) => void, receiver?: unknown): void {
    for (const index of this) visit.call(receiver, index, index, this);
  }

  intersection<Other>(other: ReadonlySetLike<Other>): Set<number & Other> {
    return new Set(this).intersection(other);
  }

  difference<Other>(other: ReadonlySetLike<Other>): Set<number> {
    return new Set(this).difference(other);
  }

  symmetricDifference<Other>(other: ReadonlySetLike<Other>): Set<number | Other> {
    return new Set(this).symmetricDifference(other);
  }

  isSubsetOf(other: ReadonlySetLike<unknown>): boolean {
    return new Set(this).isSubsetOf(other);
  }

  isSupersetOf(other: ReadonlySetLike<unknown>): boolean {
    return new Set(this).isSupersetOf(other);
  }

  isDisjointFrom(other: ReadonlySetLike<unknown>): boolean {
    return new Set(this).isDisjointFrom(other);
  }
}
