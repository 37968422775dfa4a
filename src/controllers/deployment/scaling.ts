/** Computes the sizes of the ReplicaSets of a Deployment that has been scaled or is paused. Pure. */
import type { Deployment, ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import { annotatedSize, desiredAnnotation, maxAnnotation } from './annotations.ts';
import type { Sizes } from './rolling.ts';
import { boundsOf, isRolling, replicasOf, sizeOf, sum } from './size.ts';
import { byAge } from './template.ts';

export function scaleSets(
  deployment: Deployment,
  newSet: ReplicaSet | undefined,
  oldSets: readonly ReplicaSet[],
): Sizes {
  const replicas = replicasOf(deployment);
  const all = newSet ? [...oldSets, newSet] : [...oldSets];
  const active = all.filter((set) => sizeOf(set) > 0);
  if (active.length <= 1) {
    const only = active[0] ?? newSet ?? byAge(oldSets).at(-1);
    return new Map(only ? [[only.metadata!.uid!, replicas]] : []);
  }
  if (newSet && isSaturated(deployment, newSet))
    return new Map(oldSets.filter((set) => sizeOf(set) > 0).map((set) => [set.metadata!.uid!, 0]));
  if (isRolling(deployment)) return proportional(deployment, active);
  // With Recreate, a later rollout step scales the old ReplicaSets to zero. Listing the unchanged sizes updates the
  // size annotations.
  return new Map(active.map((set) => [set.metadata!.uid!, sizeOf(set)]));
}

function isSaturated(deployment: Deployment, set: ReplicaSet): boolean {
  const replicas = replicasOf(deployment);
  return (
    sizeOf(set) === replicas &&
    annotatedSize(set, desiredAnnotation) === replicas &&
    (set.status?.availableReplicas ?? 0) === replicas
  );
}

/** Distributes the change over the ReplicaSets in proportion to their size, which preserves a rollout's progress. */
function proportional(deployment: Deployment, active: readonly ReplicaSet[]): Sizes {
  const replicas = replicasOf(deployment);
  const allowed = replicas > 0 ? replicas + boundsOf(deployment).surge : 0;
  const toAdd = allowed - sum(active, sizeOf);
  const oldestFirst = byAge(active);
  const sorted = (toAdd > 0 ? oldestFirst.reverse() : oldestFirst).sort((a, b) => sizeOf(b) - sizeOf(a));
  const sizes: Sizes = new Map();
  let added = 0;
  for (const set of sorted) {
    const share = fraction(deployment, set, allowed);
    const left = toAdd - added;
    const change = toAdd > 0 ? Math.max(0, Math.min(share, left)) : Math.min(0, Math.max(share, left));
    sizes.set(set.metadata!.uid!, sizeOf(set) + change);
    added += change;
  }
  const first = sorted[0]!.metadata!.uid!;
  sizes.set(first, Math.max(0, sizes.get(first)! + toAdd - added));
  return sizes;
}

function fraction(deployment: Deployment, set: ReplicaSet, allowed: number): number {
  if (replicasOf(deployment) === 0) return -sizeOf(set);
  const base = annotatedSize(set, maxAnnotation) ?? deployment.status?.replicas ?? 0;
  return base === 0 ? 0 : Math.round((sizeOf(set) * allowed) / base) - sizeOf(set);
}
