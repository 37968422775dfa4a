/**
 * Tracks which of this node's shareable blobs have been reported to one master. It reports all digests first and then
 * only the changes, in bounded parts. Pure.
 */

/** The maximum number of digests per message (about 32 KB), so that they do not delay heartbeats. */
export const MAX_TOLD_AT_ONCE = 1_000;

export class ContentReport {
  #reported: ReadonlySet<string> | undefined;

  /** Returns the next part of the difference to `digests` (hexadecimal), or undefined if the master is up to date. */
  next(digests: ReadonlySet<string>) {
    const known = this.#reported ?? new Set<string>();
    if (known === digests) return undefined;
    const added = first(digests, known, MAX_TOLD_AT_ONCE);
    const removed = first(known, digests, MAX_TOLD_AT_ONCE - added.length);
    const isFirst = this.#reported === undefined;
    if (added.length + removed.length < MAX_TOLD_AT_ONCE) this.#reported = digests;
    else {
      const gone = new Set(removed);
      this.#reported = new Set([...known, ...added].filter((digest) => !gone.has(digest)));
    }
    if (!isFirst && added.length + removed.length === 0) return undefined;
    return { first: isFirst, added: bytesOf(added), removed: bytesOf(removed) };
  }
}

/** Returns at most `count` elements of `some` that are not in `others`. */
function first(some: ReadonlySet<string>, others: ReadonlySet<string>, count: number): string[] {
  const found: string[] = [];
  for (const one of some) {
    if (found.length >= count) break;
    if (!others.has(one)) found.push(one);
  }
  return found;
}

function bytesOf(digests: readonly string[]): Uint8Array {
  return Buffer.from(digests.join(''), 'hex');
}
