/**
 * What a stored API object costs a leader in memory. It is an estimate from key and size, not a measurement, so that a
 * follower refuses what it could not hold as leader. Pure.
 */

export const objectsPrefix = '/registry/';

/** The store keeps larger values in memory, and the others in its spill file. */
const maxSpilledBytes = 16 << 10;
/** The store's own records of a key and its version. */
const storeBytes = 500;
/** Cache entries and indexes of the informers that hold an object. */
const cacheBytes = 1_000;
/** Decoded JSON, relative to its text. */
const decodedFactor = 2;
/** Beyond the caches: the scheduler's and dispatcher's records of a pod, and the connections of a node. */
const extraBytes: ReadonlyMap<string, number> = new Map([
  ['core/pods', 2 << 10],
  ['core/nodes', 40 << 10],
]);
/** Only their metadata is cached, as with custom resources. */
const metadataOnly: ReadonlySet<string> = new Set(['core/configmaps', 'core/secrets']);
const builtInGroup = /^[^.]*$|(^|\.)(k8s|trimast)\.io$/;

export interface Cost {
  /** Live data in the JavaScript heap. */
  readonly heapBytes: number;
  /** Of the value, if it is in the spill file and not in memory. */
  readonly spilledBytes: number;
}

/** `group/resource` of a key below {@link objectsPrefix}. */
export function kindOfKey(key: string): string {
  const end = key.indexOf('/', key.indexOf('/', objectsPrefix.length) + 1);
  return key.slice(objectsPrefix.length, end < 0 ? undefined : end);
}

/** A master's own records, such as members, settings and revocations. */
export function isInternalKind(kind: string): boolean {
  return kind.startsWith('trimast/');
}

export function objectCost(key: string, valueBytes: number): Cost {
  const spilledBytes = valueBytes <= maxSpilledBytes ? valueBytes : 0;
  const kind = kindOfKey(key);
  if (kind === 'core/events' || isInternalKind(kind)) return { heapBytes: storeBytes, spilledBytes };
  const isWhole = !metadataOnly.has(kind) && builtInGroup.test(kind.slice(0, kind.indexOf('/')));
  // A small object can be all metadata. A large one is mostly data.
  const contentBytes = isWhole ? decodedFactor * valueBytes : spilledBytes;
  return { heapBytes: storeBytes + cacheBytes + (extraBytes.get(kind) ?? 0) + contentBytes, spilledBytes };
}
