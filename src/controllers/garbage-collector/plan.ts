/** Decides what the garbage collector does with one object, given its owners and dependents. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { isDeleting } from '../shared/owners.ts';

export const foregroundFinalizer = 'foregroundDeletion';
export const orphanFinalizer = 'orphan';

/**
 * `solid`: exists and is not in foreground deletion. `waiting`: in foreground deletion, until its blocking dependents
 * are gone. `absent`: confirmed not to exist. `unknown`: cannot be verified, for example because its kind is not
 * watched.
 */
export type OwnerState = 'solid' | 'waiting' | 'absent' | 'unknown';

export interface GarbageObservation {
  readonly object: TypedObject;
  readonly owners: readonly { readonly reference: OwnerReference; readonly state: OwnerState }[];
  /** Objects that name this one as an owner. */
  readonly dependents: readonly TypedObject[];
}

export type GarbageAction =
  | { readonly type: 'none' }
  /** Delete the object, because every owner is absent or in foreground deletion. */
  | { readonly type: 'delete'; readonly propagationPolicy: 'Background' | 'Foreground' | 'Orphan' }
  /** Remove the references to these owners. Other owners remain. */
  | { readonly type: 'drop-owners'; readonly uids: readonly string[] }
  /** Clear `blockOwnerDeletion` on these references, so that the owners stop waiting. */
  | { readonly type: 'unblock-owners'; readonly uids: readonly string[] }
  | { readonly type: 'remove-finalizer'; readonly finalizer: string }
  /** Queue these dependents, so that they are collected during their owner's foreground deletion. */
  | { readonly type: 'visit-dependents'; readonly dependents: readonly TypedObject[] }
  | { readonly type: 'orphan-dependents'; readonly dependents: readonly TypedObject[] };

export function planGarbage({ object, owners, dependents }: GarbageObservation): GarbageAction {
  const finalizers = object.metadata?.finalizers ?? [];
  if (isDeleting(object)) {
    if (finalizers.includes(orphanFinalizer))
      return dependents.length > 0
        ? { type: 'orphan-dependents', dependents }
        : { type: 'remove-finalizer', finalizer: orphanFinalizer };
    if (finalizers.includes(foregroundFinalizer)) {
      const blocking = dependents.filter((dependent) => blocks(dependent, object) && !outlivesPod(dependent, object));
      if (blocking.length === 0) return { type: 'remove-finalizer', finalizer: foregroundFinalizer };
      return { type: 'visit-dependents', dependents: dependents.filter((dependent) => !isDeleting(dependent)) };
    }
    return { type: 'none' };
  }
  if (owners.length === 0) return { type: 'none' };
  const uids = (...states: OwnerState[]) =>
    owners.filter(({ state }) => states.includes(state)).map(({ reference }) => reference.uid);
  const lost = uids('absent', 'waiting');
  if (lost.length === 0) return { type: 'none' };
  if (lost.length < owners.length) return { type: 'drop-owners', uids: lost };
  // If an owner and a dependent of this object are both in foreground deletion, the three may be part of a cycle in
  // which each waits for the next forever. Stop blocking the owners to break it.
  const circle = uids('waiting').length > 0 && dependents.some(isWaiting);
  if (circle) {
    const blocking = owners
      .filter(({ reference }) => reference.blockOwnerDeletion)
      .map(({ reference }) => reference.uid);
    if (blocking.length > 0) return { type: 'unblock-owners', uids: blocking };
  }
  // Foreground deletion propagates down the whole tree.
  if (uids('waiting').length > 0 && dependents.length > 0) return { type: 'delete', propagationPolicy: 'Foreground' };
  const propagationPolicy = finalizers.includes(orphanFinalizer)
    ? 'Orphan'
    : finalizers.includes(foregroundFinalizer)
      ? 'Foreground'
      : 'Background';
  return { type: 'delete', propagationPolicy };
}

/** Whether the object is in foreground deletion. With both finalizers it orphans its dependents and waits for none. */
export function isWaiting(object: TypedObject): boolean {
  const finalizers = object.metadata?.finalizers ?? [];
  return isDeleting(object) && finalizers.includes(foregroundFinalizer) && !finalizers.includes(orphanFinalizer);
}

function blocks(dependent: TypedObject, owner: TypedObject): boolean {
  return (dependent.metadata?.ownerReferences ?? []).some(
    ({ uid, blockOwnerDeletion }) => uid === owner.metadata?.uid && blockOwnerDeletion === true,
  );
}

/**
 * Whether the dependent is a terminating claim that storage protection keeps until its owner, a pod that mounts it, is
 * removed. The pod must not wait for such a claim, or both would stay forever. A scale-down with `whenScaled: Delete`
 * creates this ownership. An ephemeral volume's claim does not count, because it is released once its pod has stopped.
 */
function outlivesPod(dependent: TypedObject, owner: TypedObject): boolean {
  const { name, finalizers, ownerReferences = [] } = dependent.metadata ?? {};
  if (!isDeleting(dependent) || !finalizers?.includes('kubernetes.io/pvc-protection')) return false;
  const reference = ownerReferences.find(({ uid }) => uid === owner.metadata?.uid);
  if (reference?.apiVersion !== 'v1' || reference.kind !== 'Pod') return false;
  const { nodeName, volumes = [] } = (owner as Pod).spec ?? {};
  return Boolean(nodeName) && volumes.some((volume) => volume.persistentVolumeClaim?.claimName === name);
}

/** Whether the object has the foreground or the orphan finalizer. */
export function hasCollectorFinalizer(object: TypedObject): boolean {
  const finalizers = object.metadata?.finalizers ?? [];
  return finalizers.includes(foregroundFinalizer) || finalizers.includes(orphanFinalizer);
}
