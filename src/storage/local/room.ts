/**
 * How much a disk can still promise. All that was promised counts, including what is not allocated yet: images that
 * are being made, have holes, or share blocks with a copy.
 */

export interface Held {
  /** What it may come to take. */
  readonly promisedBytes: number;
  /** What it takes of the disk's room already. */
  readonly usedBytes: number;
}

export interface DiskState {
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** The system lies on it, too, or the data of pods. */
  readonly isShared: boolean;
  readonly held: readonly Held[];
}

/** Where the system lies, too, a disk that is too full would have pods evicted (`nodefs.available` 10 %, `imagefs.available` 15 %). */
const keptOfShared = 0.15;
/** For what the file system itself needs. */
const keptOfOwn = 0.01;

/** 0: nothing. */
export function roomOf({ sizeBytes, freeBytes, isShared, held }: DiskState): number {
  const kept = sizeBytes * (isShared ? keptOfShared : keptOfOwn);
  const stillToCome = held.reduce((sum, one) => sum + Math.max(0, one.promisedBytes - one.usedBytes), 0);
  return Math.max(0, Math.floor(freeBytes - kept - stillToCome));
}
