/** The annotations that a Deployment sets on its ReplicaSets. Pure. */
import type { Deployment, ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import { boundsOf, replicasOf, sizeOf } from './size.ts';

export const revisionAnnotation = 'deployment.kubernetes.io/revision';
const historyAnnotation = 'deployment.kubernetes.io/revision-history';
export const desiredAnnotation = 'deployment.kubernetes.io/desired-replicas';
export const maxAnnotation = 'deployment.kubernetes.io/max-replicas';
/** The maximum number of earlier revisions in the history annotation. */
const maxHistory = 200;

/** Annotations that are not copied from a Deployment to its ReplicaSets. */
const own = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'deprecated.deployment.rollback.to',
  revisionAnnotation,
  historyAnnotation,
  desiredAnnotation,
  maxAnnotation,
]);

type Annotations = Record<string, string>;

/**
 * Returns the ReplicaSet's revision, as a bigint because users may set any 64-bit value. A missing or invalid
 * annotation counts as 0.
 */
export function revisionOf(set: ReplicaSet): bigint {
  const text = set.metadata?.annotations?.[revisionAnnotation] ?? '';
  return /^\d{1,19}$/.test(text) ? BigInt(text) : 0n;
}

/** Returns the highest revision of `oldSets` plus one, because the current template is always the newest revision. */
export function nextRevision(oldSets: readonly ReplicaSet[]): bigint {
  let newest = 0n;
  for (const set of oldSets) if (revisionOf(set) > newest) newest = revisionOf(set);
  return newest + 1n;
}

/** Returns the annotations for the ReplicaSet of the current template. */
export function newSetAnnotations(deployment: Deployment, set: ReplicaSet | undefined, revision: bigint): Annotations {
  const result: Annotations = { ...set?.metadata?.annotations };
  for (const [key, value] of Object.entries(deployment.metadata?.annotations ?? {}))
    if (!own.has(key)) result[key] = value;
  const present = set ? revisionOf(set) : 0n;
  if (present >= revision) return result;
  if (present > 0n) {
    const history = [...(result[historyAnnotation]?.split(',') ?? []), String(present)];
    result[historyAnnotation] = history.slice(-maxHistory).join(',');
  }
  result[revisionAnnotation] = String(revision);
  return result;
}

/**
 * Returns the annotations that record the Deployment's desired and maximum size on a ReplicaSet that is being scaled.
 * Proportional scaling starts from these values.
 */
export function sizeAnnotations(deployment: Deployment): Annotations {
  const replicas = replicasOf(deployment);
  return { [desiredAnnotation]: String(replicas), [maxAnnotation]: String(replicas + boundsOf(deployment).surge) };
}

export function annotatedSize(set: ReplicaSet, annotation: string): number | undefined {
  const value = Number.parseInt(set.metadata?.annotations?.[annotation] ?? '', 10);
  return Number.isNaN(value) ? undefined : value;
}

/**
 * Whether `spec.replicas` has changed since an active ReplicaSet was last scaled. If so, the ReplicaSets are resized
 * before the rollout continues.
 */
export function isScalingEvent(deployment: Deployment, sets: readonly ReplicaSet[]): boolean {
  return sets.some((set) => {
    const desired = annotatedSize(set, desiredAnnotation);
    return sizeOf(set) > 0 && desired !== undefined && desired !== replicasOf(deployment);
  });
}
