/**
 * Decides whether a volume is available, bound, or released and subject to its reclaim policy. Event texts match
 * Kubernetes. Pure.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import type { Told } from './claim-plan.ts';

export interface VolumePlan {
  /** The phase that the volume should have. If absent, the volume keeps its current phase. */
  readonly phase?: 'Available' | 'Bound' | 'Released' | 'Failed' | undefined;
  readonly event?: Told | undefined;
  /** The volume without its binding, to be written if its claim was bound to another volume. */
  readonly unbound?: PersistentVolume | undefined;
}

/**
 * Plans a volume's phase. `claim` is the claim whose UID the volume names, or undefined if there is none. `isMounted`
 * means that a node may still use the volume. Deletion of the data may start once a volume is Released, so a mounted
 * volume whose claim is gone is not released yet.
 */
export function planVolume(
  volume: PersistentVolume,
  claim: PersistentVolumeClaim | undefined,
  isMounted = false,
): VolumePlan {
  const claimRef = volume.spec?.claimRef;
  // A `claimRef` without a UID only reserves the volume for a future claim.
  if (!claimRef?.uid) return { phase: 'Available' };
  if (!claim) return isMounted ? {} : reclaim(volume);
  if (claim.spec?.volumeName === volume.metadata?.name) return { phase: 'Bound' };
  // Binding is in progress, and the claim's reconcile completes it.
  if (!claim.spec?.volumeName) return {};
  const isMadeForIt = provisionerOf(volume) !== undefined && volume.spec?.persistentVolumeReclaimPolicy === 'Delete';
  return isMadeForIt ? reclaim(volume) : { unbound: unbound(volume) };
}

function reclaim(volume: PersistentVolume): VolumePlan {
  // A volume that is already Failed is not reclaimed again.
  if (volume.status?.phase === 'Failed') return {};
  const failed = (reason: string, message: string): VolumePlan => ({
    phase: 'Failed',
    event: { type: 'Warning', reason, message },
  });
  switch (volume.spec?.persistentVolumeReclaimPolicy) {
    case 'Recycle':
      return failed('VolumeFailedRecycle', 'No recycler plugin found for the volume!');
    case 'Delete': {
      // The provisioner deletes the volume once it is Released.
      if (provisionerOf(volume) !== undefined || volume.spec.csi) return { phase: 'Released' };
      const name = volume.metadata?.name;
      const why = `error getting deleter volume plugin for volume "${name}": no deletable volume plugin matched`;
      return failed('VolumeFailedDelete', why);
    }
    default:
      return { phase: 'Released' };
  }
}

function provisionerOf({ metadata }: PersistentVolume): string | undefined {
  return metadata?.annotations?.[volumeAnnotations.provisionedBy] || undefined;
}

/** Removes the binding, but keeps a reservation that a user made. */
function unbound(volume: PersistentVolume): PersistentVolume {
  const { claimRef, ...spec } = volume.spec!;
  const { [volumeAnnotations.boundByController]: isOurs, ...annotations } = volume.metadata?.annotations ?? {};
  if (isOurs !== undefined) return { ...volume, metadata: { ...volume.metadata, annotations }, spec };
  const { uid: _, resourceVersion: __, ...reserved } = claimRef!;
  return { ...volume, spec: { ...spec, claimRef: reserved } };
}
