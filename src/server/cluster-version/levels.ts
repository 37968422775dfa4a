/**
 * Feature levels define which storage and message formats a cluster uses. A new format is used only once every master
 * supports it, so that adjacent versions interoperate and a partial upgrade can be rolled back. The cluster's feature
 * level never decreases, and a version that does not support it refuses to start.
 */

/** The feature levels in the order of their introduction. A cluster without a stored level is at `released`. */
export const levels = {
  /** Log format 3, command format 2, and unencrypted objects. */
  released: 0,
  /** Values below `/registry/` may be encrypted. */
  encryptedValues: 1,
  /** Store commands and snapshots use format 3, which allows keys over 4 KiB and deletions that outlast compaction. */
  storeFormat3: 2,
  /** Batches of the store's commands may be compressed. */
  compressedBatches: 3,
  /** The Raft log stays in layout 2 when a master stops. */
  logLayout2: 4,
  /** Settings stored in the cluster override the masters' files. */
  clusterSettings: 5,
  /** The kinds, fields and values that Kubernetes 1.36 and 1.37 added may be stored. */
  kubernetes137: 6,
  /**
   * What 0.3.0 adds and 0.2.0 would misread: new revisions of built-in add-ons, live volume backups and new settings.
   * A trial upgrade holds these back, and finalizing it sets this level. Without a trial they need no level.
   */
  version03: 7,
} as const;

/** The highest feature level that this version supports. */
export const knownLevel: number = Math.max(...Object.values(levels));

/** The highest feature level that a cluster reaches by itself. Only finalizing a trial upgrade goes beyond it. */
export const automaticLevel: number = levels.kubernetes137;

/** The first version that may support each range of feature levels, highest first. */
const firstVersions: readonly (readonly [level: number, version: string])[] = [
  [levels.version03, '0.3.0'],
  [levels.encryptedValues, '0.2.0'],
];

/** Returns why `version` must not be started in a cluster at `level`, or undefined if no reason is known. */
export function downgradeProblem(level: number, version: string): string | undefined {
  const [, needed] = firstVersions.find(([from]) => level >= from) ?? [];
  if (needed === undefined || version.localeCompare(needed, 'en', { numeric: true }) >= 0) return undefined;
  return `version ${version} is installed, but the cluster uses formats that need ${needed} or later, so it cannot be rolled back. Install the newer version again, or restore a backup from before the upgrade`;
}

/**
 * Returns the highest feature level that all masters support, or undefined if a master has not responded. Versions
 * without feature levels report 0.
 */
export function commonLevel(known: readonly (number | undefined)[]): number | undefined {
  return known.includes(undefined) ? undefined : Math.min(...(known as readonly number[]));
}
