/**
 * Finds the workload of a pod or ReplicaSet from the name that its controller generated. Events name no owner, and the
 * pod of an event may be gone. Pure.
 */

export interface Place {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

export const placeKey = ({ kind, namespace, name }: Place): string => `${kind}/${namespace}/${name}`;

/** Generated suffixes and template hashes have no vowels. */
const random = '[b-df-hj-np-tv-xz0-9]';
const patterns = [
  { of: 'pods', workload: 'deployments.apps', suffix: `${random}{5,10}-${random}{5}` },
  { of: 'pods', workload: 'daemonsets.apps', suffix: `${random}{5}` },
  { of: 'pods', workload: 'jobs.batch', suffix: `(?:\\d+-)?${random}{5}` },
  { of: 'pods', workload: 'statefulsets.apps', suffix: '\\d+' },
  { of: 'replicasets.apps', workload: 'deployments.apps', suffix: `${random}{5,10}` },
].map(({ suffix, ...kinds }) => ({ ...kinds, name: new RegExp(`^(.+?)-${suffix}$`) }));

/** Returns a function that finds the workload of a pod or ReplicaSet among `known`. */
export function workloadsByName(known: readonly Place[]): (place: Place) => Place | undefined {
  const keys = new Set(known.map(placeKey));
  return ({ kind, namespace, name }) =>
    patterns
      .filter(({ of }) => of === kind)
      .map((pattern) => ({ kind: pattern.workload, namespace, name: pattern.name.exec(name)?.[1] ?? '' }))
      .find((candidate) => keys.has(placeKey(candidate)));
}
