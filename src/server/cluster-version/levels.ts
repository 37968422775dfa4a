/**
 * Which forms of stored data and of messages a cluster uses. A new form is used once every master knows it, so that neighbouring versions work together
 * and an upgrade can be taken back half way. What a level brought stays: once it is reached, a program that does not know it refuses to start.
 */

/** In the order in which they came. A cluster without a record is at `released`. */
export const levels = {
  /** Log format 3, command format 2, objects as they are. */
  released: 0,
  /** Values below `/registry/` may be encrypted. */
  encryptedValues: 1,
  /** Commands and snapshots of the store of format 3: keys over 4 KiB, and deletions that outlast compaction. */
  storeFormat3: 2,
  /** Batches of the store's commands may be compressed. */
  compressedBatches: 3,
  /** The Raft log stays in layout 2 when a master stops. */
  logLayout2: 4,
  /** Settings stored in the cluster override the masters' files. */
  clusterSettings: 5,
  /** The kinds, fields and values that Kubernetes 1.36 and 1.37 added may be stored. */
  kubernetes137: 6,
} as const;

/** The highest that this program knows. */
export const knownLevel: number = Math.max(...Object.values(levels));

/** What all of them know; undefined while one has not said it. Programs that know no levels say 0. */
export function commonLevel(known: readonly (number | undefined)[]): number | undefined {
  return known.includes(undefined) ? undefined : Math.min(...(known as readonly number[]));
}
