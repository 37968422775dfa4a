/**
 * One key and its versions, ordered by `modRevision`. The first version can be a tombstone, for example if compaction
 * kept the deletions of its revision. A transaction may put a key and then delete it; both versions then have the same
 * revision, and the later one wins.
 */
import { forgetView } from './value-memory.ts';
import { isTombstone, type Version } from './version.ts';

export class KeyHistory {
  readonly key: string;
  #newest: Version;
  /** All versions but the newest, oldest first. Absent for the many keys that have only one version. */
  #older: Version[] | undefined;

  constructor(first: Version) {
    this.key = first.key;
    this.#newest = first;
  }

  /** The newest version, which is a tombstone if the key is deleted. */
  get newest(): Version {
    return this.#newest;
  }

  /** The current version; undefined if the key is deleted. */
  get current(): Version | undefined {
    return isTombstone(this.#newest) ? undefined : this.#newest;
  }

  /** @deprecated Use {@link unneeded}. */
  unreadable(revision: number): number {
    return this.unneeded(revision, false);
  }

  push(version: Version): void {
    if (this.#older) {
      // Drops the cached view of the third-newest version. Watchers read a change and the version before it, and older
      // versions are rarely read again.
      forgetView(this.#older.at(-1)!);
      this.#older.push(this.#newest);
    } else this.#older = [this.#newest];
    this.#newest = version;
  }

  /** Returns the version that was current at `revision`, or undefined if the key did not exist then. */
  at(revision: number): Version | undefined {
    const version = this.#newest.modRevision <= revision ? this.#newest : this.#olderAt(revision);
    return version === undefined || isTombstone(version) ? undefined : version;
  }

  /** Returns the version before `version`, or undefined if there is none or it was compacted. */
  before(version: Version): Version | undefined {
    if (version === this.#newest) return this.#older?.at(-1);
    const older = this.#older ?? [];
    let position = older.length > 0 ? this.#countUntil(version.modRevision) - 1 : -1;
    while (position >= 0 && older[position] !== version) position--;
    return position > 0 ? older[position - 1] : undefined;
  }

  /** Visits every version, oldest first, together with the version before it. */
  forEach(visit: (version: Version, previous: Version | undefined) => void): void {
    let previous: Version | undefined;
    for (const version of this.#older ?? []) {
      visit(version, previous);
      previous = version;
    }
    visit(this.#newest, previous);
  }

  /**
   * Counts the oldest versions that cannot be read at `revision` or later. With `keepsDeletion`, a tombstone of exactly
   * that revision counts as readable.
   */
  unneeded(revision: number, keepsDeletion: boolean): number {
    const isNeeded = (last: Version) => !isTombstone(last) || (keepsDeletion && last.modRevision === revision);
    if (this.#newest.modRevision <= revision) return (this.#older?.length ?? 0) + (isNeeded(this.#newest) ? 0 : 1);
    if (!this.#older) return 0;
    const first = this.#countUntil(revision);
    // The last of these versions was current at `revision`, so it is needed unless it is a tombstone.
    return first > 0 && isNeeded(this.#older[first - 1]!) ? first - 1 : first;
  }

  /** Returns the smallest number of oldest versions whose total cost reaches `budget`, but at most `count`. */
  affordable(count: number, budget: number, cost: (version: Version) => number): number {
    let spent = 0;
    for (let i = 0; i < count; i++) {
      spent += cost(this.#older?.[i] ?? this.#newest);
      if (spent >= budget) return i + 1;
    }
    return count;
  }

  /** Drops the `count` oldest versions and calls `forgotten` for each. Returns true if no version is left. */
  forget(count: number, forgotten: (version: Version) => void): boolean {
    const older = this.#older ?? [];
    const fromOlder = Math.min(count, older.length);
    for (let i = 0; i < fromOlder; i++) forgotten(older[i]!);
    this.#older = fromOlder === older.length ? undefined : older.slice(fromOlder);
    if (count <= older.length) return false;
    forgotten(this.#newest);
    return true;
  }

  #olderAt(revision: number): Version | undefined {
    return this.#older?.[this.#countUntil(revision) - 1];
  }

  /** Counts the older versions that were written at or before `revision`. */
  #countUntil(revision: number): number {
    const older = this.#older!;
    let low = 0;
    let high = older.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (older[middle]!.modRevision <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
