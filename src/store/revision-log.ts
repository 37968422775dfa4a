/**
 * References to all versions that can still be watched, in revision order. A position in the log stays valid when older
 * versions are dropped, but not across a `rebuild`.
 */
import type { State } from './state.ts';
import type { Version } from './version.ts';

export class RevisionLog {
  #versions: Version[] = [];
  /** The number of dropped versions that are still in the array. */
  #head = 0;
  /** The position of the array's first element. */
  #base = 0;

  get end(): number {
    return this.#base + this.#versions.length;
  }

  push(version: Version): void {
    this.#versions.push(version);
  }

  /** Returns undefined at the end of the log, and for dropped versions. */
  at(place: number): Version | undefined {
    const position = place - this.#base;
    return position < this.#head ? undefined : this.#versions[position];
  }

  /** Returns the position of the first retained version at or after `revision`, or `end` if there is none. */
  placeOf(revision: number): number {
    let low = this.#head;
    let high = this.#versions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#versions[middle]!.modRevision < revision) low = middle + 1;
      else high = middle;
    }
    return this.#base + low;
  }

  /** Drops everything before `revision`. */
  forgetBefore(revision: number): void {
    this.#head = this.placeOf(revision) - this.#base;
    if (this.#head < 1_024 || this.#head < this.#versions.length / 2) return;
    this.#versions = this.#versions.slice(this.#head);
    this.#base += this.#head;
    this.#head = 0;
  }

  /** Rebuilds the log from a restored state. */
  rebuild(state: State): void {
    const versions: Version[] = [];
    const first = state.keepsDeletions ? state.compactedRevision : state.compactedRevision + 1;
    state.forEachVersion({ key: '', end: '' }, (version) => {
      if (version.modRevision >= first) versions.push(version);
    });
    versions.sort((a, b) => a.modRevision - b.modRevision);
    this.#base = this.end;
    this.#versions = versions;
    this.#head = 0;
  }
}
