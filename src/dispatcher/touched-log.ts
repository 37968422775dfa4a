/**
 * Records which items changed after a revision, so that a resuming agent can be sent only those. It keeps names and
 * revisions, not contents, each item once, up to a fixed capacity. Invariant: it contains every item that changed after
 * `completeAfter`.
 */
import { evictOldest } from '../lib/cache/evict-oldest.ts';
import type { Item } from './items.ts';

export class TouchedLog {
  readonly #revisions = new Map<Item, number>();
  readonly #capacity: number;
  #completeAfter = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  touch(item: Item, revision: number): void {
    const latest = Math.max(revision, this.#revisions.get(item) ?? 0);
    // Delete the item first, so that the map stays ordered by last change.
    this.#revisions.delete(item);
    this.#revisions.set(item, latest);
    evictOldest(this.#revisions, this.#capacity, this.#forgets);
  }

  readonly #forgets = (item: Item): void => {
    this.#completeAfter = Math.max(this.#completeAfter, this.#revisions.get(item)!);
  };

  /** Returns the items changed after `revision`, or undefined if some of them may have been evicted. */
  since(revision: number): Item[] | undefined {
    if (revision < this.#completeAfter) return undefined;
    const items: Item[] = [];
    for (const [item, touched] of this.#revisions) if (touched > revision) items.push(item);
    return items;
  }
}
