/**
 * The tail of the log that is not known to be on disk yet, and any snapshot waiting to be installed.
 *  Invariant: entries are contiguous from `offset`, and everything before `offset` is on disk or covered by `snapshot`.
 *  Entries stay here until their write completes, because a new leader may replace them meanwhile.
 */
import { assert } from '../../lib/assert.ts';
import type { Entry, SnapshotMeta } from './types.ts';

export class UnstableLog {
  offset: number;
  entries: Entry[] = [];
  snapshot: SnapshotMeta | undefined;
  /** The first index that has not been handed out for writing. */
  #nextToWrite: number;
  #snapshotHandedOut = false;

  constructor(offset: number) {
    this.offset = offset;
    this.#nextToWrite = offset;
  }

  lastIndex(): number | undefined {
    if (this.entries.length > 0) return this.offset + this.entries.length - 1;
    return this.snapshot?.index;
  }

  term(index: number): number | undefined {
    if (index >= this.offset) return this.entries[index - this.offset]?.term;
    return this.snapshot?.index === index ? this.snapshot.term : undefined;
  }

  /** Appends the entries, replacing everything from the first one's index on. */
  truncateAndAppend(entries: readonly Entry[]): void {
    const first = entries[0]!.index;
    if (first <= this.offset) {
      this.offset = first;
      this.entries = [...entries];
    } else {
      assert(first <= this.offset + this.entries.length, 'the appended entries would leave a gap in the log', {
        first,
        offset: this.offset,
      });
      if (first < this.offset + this.entries.length) this.entries.length = first - this.offset;
      for (const entry of entries) this.entries.push(entry);
    }
    this.#nextToWrite = Math.min(this.#nextToWrite, first);
  }

  restore(snapshot: SnapshotMeta): void {
    this.offset = snapshot.index + 1;
    this.entries = [];
    this.snapshot = snapshot;
    this.#nextToWrite = this.offset;
    this.#snapshotHandedOut = false;
  }

  hasUnwritten(): boolean {
    return this.#nextToWrite < this.offset + this.entries.length || (!!this.snapshot && !this.#snapshotHandedOut);
  }

  /** Returns the entries and snapshot to write next, and marks them as being written. */
  takeUnwritten(): { entries: readonly Entry[]; snapshot: SnapshotMeta | undefined } {
    const entries = this.entries.slice(this.#nextToWrite - this.offset);
    const snapshot = this.#snapshotHandedOut ? undefined : this.snapshot;
    this.#nextToWrite = this.offset + this.entries.length;
    if (snapshot) this.#snapshotHandedOut = true;
    return { entries, snapshot };
  }

  /** Records that the entry (`index`, `term`) is on disk. Does nothing if that entry has been replaced meanwhile. */
  stableTo(index: number, term: number): void {
    if (index < this.offset || this.term(index) !== term) return;
    this.entries = this.entries.slice(index + 1 - this.offset);
    this.offset = index + 1;
    this.#nextToWrite = Math.max(this.#nextToWrite, this.offset);
  }

  stableSnapshotTo(index: number): void {
    if (this.snapshot?.index === index) this.snapshot = undefined;
  }
}
