/** Decides whether claims, volumes and VolumeAttributesClasses are in use. Pure. */
import type {
  PersistentVolume,
  PersistentVolumeClaim,
  PersistentVolumeClaimCondition,
  Pod,
} from '../../api/generated/types/core-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { withCondition } from '../shared/conditions.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';

/** `namespace/name` of the claims that the pod mounts. */
export function claimsOf(pod: Pod): string[] {
  return claimNames(pod).map((name) => `${pod.metadata?.namespace}/${name}`);
}

/**
 * Whether one of `pods`, which are the pods that name the claim, uses it. Unbound pods do not count, because they
 * cannot be scheduled with a terminating claim.
 */
export function isClaimUsed(claim: PersistentVolumeClaim, pods: readonly Pod[]): boolean {
  return pods.some((pod) => {
    const { metadata, spec } = pod;
    if (!spec?.nodeName) return false;
    const isGone = metadata?.deletionTimestamp !== undefined && metadata.deletionGracePeriodSeconds === 0;
    return mounts(pod, claim) || (owns(pod, claim) && !isGone);
  });
}

export function tracksUse(claim: PersistentVolumeClaim): boolean {
  return claim.status?.phase === 'Bound' && !isDeleting(claim);
}

export function unusedCondition({ status }: PersistentVolumeClaim): PersistentVolumeClaimCondition | undefined {
  return status?.conditions?.find(({ type }) => type === 'Unused');
}

/**
 * Returns the claim's new conditions if `Unused` must change. `pods` are the pods that name the claim, including
 * unbound ones.
 */
export function planUnused(
  claim: PersistentVolumeClaim,
  pods: readonly Pod[],
  nowMs: number,
): PersistentVolumeClaimCondition[] | undefined {
  if (!tracksUse(claim)) return undefined;
  const isUsed = pods.some((pod) => !isFinished(pod) && (mounts(pod, claim) || owns(pod, claim)));
  const state = isUsed
    ? { status: 'False', reason: 'PodUsingPVC', message: 'A pod is currently referencing this PVC' }
    : { status: 'True', reason: 'NoPodsUsingPVC', message: 'No pods are currently referencing this PVC' };
  if (unusedCondition(claim)?.status === state.status) return undefined;
  return withCondition(claim.status?.conditions, { type: 'Unused', ...state }, nowMs);
}

function mounts({ spec }: Pod, { metadata }: PersistentVolumeClaim): boolean {
  return spec?.volumes?.some((volume) => volume.persistentVolumeClaim?.claimName === metadata?.name) ?? false;
}

function owns(pod: Pod, { metadata }: PersistentVolumeClaim): boolean {
  return metadata?.ownerReferences?.some(({ uid }) => uid === pod.metadata?.uid) ?? false;
}

export function isVolumeUsed({ status }: PersistentVolume): boolean {
  return status?.phase === 'Bound';
}

/** Returns the names of the current, desired and in-progress VolumeAttributesClasses of a claim or volume. */
export function attributesClassesOf({ spec, status }: PersistentVolumeClaim & PersistentVolume): string[] {
  const names = [
    spec?.volumeAttributesClassName,
    (status as PersistentVolumeClaim['status'])?.currentVolumeAttributesClassName,
    (status as PersistentVolumeClaim['status'])?.modifyVolumeStatus?.targetVolumeAttributesClassName,
  ];
  return names.filter((name): name is string => Boolean(name));
}
