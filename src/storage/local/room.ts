/**
 * Computes a disk's remaining capacity. All committed space counts, including what is not allocated yet: images that
 * are being created, have holes, or share blocks with a copy.
 */

export interface Held {
  /** The space that the image may eventually use. */
  readonly promisedBytes: number;
  /** The space that the image already uses on the disk. */
  readonly usedBytes: number;
}

export interface DiskState {
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** Whether the disk also holds the system or pods' data. */
  readonly isShared: boolean;
  readonly held: readonly Held[];
}

/**
 * The share of a shared disk that is never committed to volumes or snapshots. It helps to avoid pod evictions, whose
 * default thresholds are 10% for `nodefs.available` and 15% for `imagefs.available`.
 */
const keptOfShared = 0.15;
/** The share of a dedicated disk that stays free for the file system's own needs. */
const keptOfOwn = 0.01;

/** Returns the bytes that can still be committed, never below 0. */
export function roomOf({ sizeBytes, freeBytes, isShared, held }: DiskState): number {
  const kept = sizeBytes * (isShared ? keptOfShared : keptOfOwn);
  const stillToCome = held.reduce((sum, one) => sum + Math.max(0, one.promisedBytes - one.usedBytes), 0);
  return Math.max(0, Math.floor(freeBytes - kept - stillToCome));
}
