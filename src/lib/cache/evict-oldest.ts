/** Of its capacity, what a full collection gives up at once. */
const forgottenPart = 1 / 16;

/**
 * Forgets the oldest keys of a Map or Set that has more than `capacity`. Many go at once: to find the first key, V8 passes over the places of all that
 * were deleted before it, so forgetting one at a time costs thousands of steps for each.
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
