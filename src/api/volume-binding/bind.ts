/**
 * Computes the claim and volume objects that bind the two together. An object that needs no change is returned as is.
 * Pure.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../generated/types/core-v1.ts';
import { isReservedFor, makingFinalizer, volumeAnnotations } from './facts.ts';

const { bindCompleted, boundByController } = volumeAnnotations;

export function volumeFor(claim: PersistentVolumeClaim, volume: PersistentVolume): PersistentVolume {
  const { namespace, name, uid, resourceVersion } = claim.metadata!;
  const isReserved = isReservedFor(volume, claim);
  if (isReserved && volume.spec?.claimRef?.uid === uid) return volume;
  const claimRef = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid, resourceVersion };
  return {
    ...volume,
    // A volume that a user pre-bound is not marked bound-by-controller, so the controller never clears its reservation.
    ...(!isReserved && { metadata: annotated(volume.metadata, [boundByController]) }),
    spec: { ...volume.spec, claimRef },
  };
}

/** Returns the claim bound to the volume, without `makingFinalizer`. Its status is not changed. */
export function claimWith(volume: PersistentVolume, claim: PersistentVolumeClaim): PersistentVolumeClaim {
  const volumeName = volume.metadata!.name!;
  const isNamed = claim.spec?.volumeName === volumeName;
  const metadata = made(annotated(claim.metadata, isNamed ? [bindCompleted] : [bindCompleted, boundByController]));
  return isNamed && metadata === claim.metadata ? claim : { ...claim, metadata, spec: { ...claim.spec, volumeName } };
}

export function boundStatus(
  { spec: volume }: PersistentVolume,
  { status }: PersistentVolumeClaim,
): PersistentVolumeClaim['status'] {
  const bound = { ...status, phase: 'Bound', accessModes: volume?.accessModes };
  // Once bound, the claim's capacity may differ from the volume's, because a file system can be smaller than its
  // device.
  if (status?.phase === 'Bound') return bound;
  const attributesClass = volume?.volumeAttributesClassName;
  return {
    ...bound,
    capacity: volume?.capacity,
    ...(attributesClass !== undefined && { currentVolumeAttributesClassName: attributesClass }),
  };
}

/** Returns the status of a claim that has no volume. */
export function unboundStatus({ status }: PersistentVolumeClaim, phase: 'Pending' | 'Lost') {
  const { accessModes: _, capacity: __, currentVolumeAttributesClassName: ___, ...rest } = status ?? {};
  return { ...rest, phase };
}

function made(metadata: PersistentVolumeClaim['metadata']): PersistentVolumeClaim['metadata'] {
  if (!metadata?.finalizers?.includes(makingFinalizer)) return metadata;
  return { ...metadata, finalizers: metadata.finalizers.filter((one) => one !== makingFinalizer) };
}

function annotated<M extends PersistentVolume['metadata']>(metadata: M, names: readonly string[]): M {
  const missing = names.filter((name) => metadata?.annotations?.[name] === undefined);
  if (missing.length === 0) return metadata;
  const added = Object.fromEntries(missing.map((name) => [name, 'yes']));
  return { ...metadata, annotations: { ...metadata?.annotations, ...added } } as M;
}
