/** The fraction of a full collection's capacity that is evicted at once. */
const forgottenPart = 1 / 16;

/**
 * Evicts the oldest keys of a Map or Set that exceeds `capacity`, and calls `forgets` before deleting each. It evicts
 * in batches because V8 scans the slots of deleted keys to find the first live one, which can cost thousands of steps
 * per single eviction.
 */
export function evictOldest<K>(
  collection: Map<K, unknown> | Set<K>,
  capacity: number,
  forgets?: (key: K) => void,
): void {
  if (collection.size <= capacity) return;
  const kept = capacity - Math.floor(capacity * forgottenPart);
  for (const key of collection.keys()) {
    if (collection.size <= kept) return;
    forgets?.(key);
    collection.delete(key);
  }
}
