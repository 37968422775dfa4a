/** Decides which PersistentVolumeClaims of a StatefulSet's pods to create, and which owners they get. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { controllerReference, isDeleting } from '../shared/owners.ts';
import { claimsFor, mayClaim } from './identity.ts';

/** Looks up a claim by name in the StatefulSet's namespace. */
export type FindClaim = (name: string) => PersistentVolumeClaim | undefined;

export interface ClaimPlan {
  readonly create: readonly PersistentVolumeClaim[];
  readonly update: readonly PersistentVolumeClaim[];
  /**
   * Whether a claim is terminating or still owned by the ordinal's previous pod. No pod is then created for the ordinal
   * until that claim is gone.
   */
  readonly isStale: boolean;
}

/**
 * Plans the claims of one ordinal. `pod` is the pod with this ordinal, or undefined if it does not exist yet.
 * `isSurplus` means that a scale-down removes the pod.
 */
export function planClaims(
  set: StatefulSet,
  ordinal: number,
  pod: Pod | undefined,
  isSurplus: boolean,
  find: FindClaim,
): ClaimPlan {
  const create: PersistentVolumeClaim[] = [];
  const update: PersistentVolumeClaim[] = [];
  let isStale = false;
  for (const wanted of claimsFor(set, ordinal)) {
    const present = find(wanted.metadata!.name!);
    const ownerReferences = ownersOf(set, ordinal, present, pod, isSurplus);
    if (!present) create.push({ ...wanted, metadata: { ...wanted.metadata, ownerReferences } });
    else if (isDeleting(present) || (!pod && belongsToPod(present, ordinal, set))) isStale = true;
    else if (!isDeepStrictEqual(present.metadata?.ownerReferences ?? [], ownerReferences))
      update.push({ ...present, metadata: { ...present.metadata, ownerReferences } });
  }
  return { create, update, isStale };
}

/**
 * Returns copies of the `owned` claims without the set's owner reference, including the claims of ordinals without a
 * pod. Returns none under `whenDeleted: Delete`, and skips claims whose names do not match the set's templates.
 */
export function releasedClaims(set: StatefulSet, owned: readonly PersistentVolumeClaim[]): PersistentVolumeClaim[] {
  if (set.spec?.persistentVolumeClaimRetentionPolicy?.whenDeleted === 'Delete') return [];
  return owned
    .filter(({ metadata }) => mayClaim(set, metadata!.name!))
    .map((claim) => {
      const ownerReferences = claim.metadata!.ownerReferences!.filter(({ uid }) => uid !== set.metadata?.uid);
      return { ...claim, metadata: { ...claim.metadata, ownerReferences } };
    });
}

function belongsToPod({ metadata }: PersistentVolumeClaim, ordinal: number, set: StatefulSet): boolean {
  const name = `${set.metadata?.name}-${ordinal}`;
  return (metadata?.ownerReferences ?? []).some((owner) => owner.kind === 'Pod' && owner.name === name);
}

/**
 * Returns the claim's desired owner references: its foreign owners, plus the pod or the set if the retention policy
 * ties the claim to one of them. A claim with a foreign controller keeps only its foreign owners.
 */
function ownersOf(
  set: StatefulSet,
  ordinal: number,
  claim: PersistentVolumeClaim | undefined,
  pod: Pod | undefined,
  isSurplus: boolean,
): OwnerReference[] {
  const { whenDeleted, whenScaled } = set.spec?.persistentVolumeClaimRetentionPolicy ?? {};
  const present = claim?.metadata?.ownerReferences ?? [];
  const isOurs = ({ kind, uid, name }: OwnerReference) =>
    uid === set.metadata?.uid || (kind === 'Pod' && name === `${set.metadata?.name}-${ordinal}`);
  const others = present.filter((owner) => !isOurs(owner));
  if (others.some(({ controller }) => controller)) return others;
  if (whenScaled === 'Delete' && isSurplus && pod) return [...others, controllerReference(pod, 'v1', 'Pod')];
  return whenDeleted === 'Delete' ? [...others, controllerReference(set, 'apps/v1', 'StatefulSet')] : others;
}
