/**
 * Computes one step of a rolling update. Pure.
 * Old ReplicaSets are scaled down only as far as the desired pods of all ReplicaSets, minus the unavailable pods of the
 * new one, still number at least `replicas - maxUnavailable`. With maxUnavailable 0, no available pod is deleted before
 * its replacement is available.
 */
import type { Deployment, ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import { availableOf, boundsOf, isRolling, replicasOf, sizeOf, sum } from './size.ts';
import { byAge } from './template.ts';

/** The planned sizes of ReplicaSets, by UID. A ReplicaSet without an entry keeps its size. */
export type Sizes = Map<string, number>;

/** Returns the largest size that the new ReplicaSet may have in this step. */
export function newSetSize(deployment: Deployment, newSize: number, allSets: readonly ReplicaSet[]): number {
  const replicas = replicasOf(deployment);
  if (newSize >= replicas || !isRolling(deployment)) return replicas;
  const room = replicas + boundsOf(deployment).surge - sum(allSets, sizeOf);
  return room <= 0 ? newSize : newSize + Math.min(room, replicas - newSize);
}

/** Scales down old ReplicaSets: first by their unavailable pods, then as far as the minimum availability allows. */
export function shrinkOldSets(deployment: Deployment, newSet: ReplicaSet, oldSets: readonly ReplicaSet[]): Sizes {
  const minAvailable = replicasOf(deployment) - boundsOf(deployment).unavailable;
  const newUnavailable = sizeOf(newSet) - availableOf(newSet);
  let budget = sum(oldSets, sizeOf) + sizeOf(newSet) - minAvailable - newUnavailable;
  const sizes: Sizes = new Map();
  const shrink = (set: ReplicaSet, most: number) => {
    const uid = set.metadata!.uid!;
    const size = sizes.get(uid) ?? sizeOf(set);
    const count = Math.min(most, size, budget);
    if (count <= 0) return 0;
    sizes.set(uid, size - count);
    budget -= count;
    return count;
  };
  const oldest = byAge(oldSets);
  for (const set of oldest) shrink(set, sizeOf(set) - availableOf(set));
  let surplus = sum(oldSets, availableOf) + availableOf(newSet) - minAvailable;
  for (const set of oldest) surplus -= shrink(set, surplus);
  return sizes;
}
