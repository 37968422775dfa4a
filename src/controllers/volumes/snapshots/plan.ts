/**
 * Builds VolumeSnapshotContents and snapshot statuses. Names and most messages match external-snapshotter, because
 * other tools rely on them. Pure.
 */
import type { PersistentVolume, PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { timestampOf } from '../../../api/meta/timestamp.ts';
import {
  snapshotAnnotations,
  snapshotApiVersion,
  snapshotFinalizers,
  snapshotGroup,
  snapshotNodeLabel,
  type VolumeSnapshot,
  type VolumeSnapshotClass,
  type VolumeSnapshotContent,
} from '../../../api/volume-snapshots/types.ts';
import { filledSecretRef, sizeText } from '../provisioner/request.ts';

/** A problem that is reported in the snapshot's status. It needs a user's action or a change to another object. */
export class SnapshotProblem extends Error {
  readonly reason: string;

  constructor(reason: string, message: string) {
    super(message);
    this.reason = reason;
  }
}

/** Returns the name of the snapshot's content: the pre-provisioned one that it names, or one derived from its UID. */
export function contentNameOf({ metadata, spec }: VolumeSnapshot): string {
  return spec.source.volumeSnapshotContentName ?? `snapcontent-${metadata?.uid}`;
}

export function isReady({ status }: VolumeSnapshot | VolumeSnapshotContent): boolean {
  return status?.readyToUse === true;
}

/** Whether the content refers to this snapshot by namespace, name and UID. */
export function isBoundTo({ spec }: VolumeSnapshotContent, { metadata }: VolumeSnapshot): boolean {
  const { name, namespace, uid } = spec.volumeSnapshotRef;
  return name === metadata?.name && namespace === metadata?.namespace && uid === metadata?.uid;
}

/**
 * Returns the driver's default VolumeSnapshotClass.
 *
 * @throws SnapshotProblem unless the driver has exactly one
 */
export function defaultClass(classes: readonly VolumeSnapshotClass[], driver: string): VolumeSnapshotClass {
  const found = classes.filter(
    (one) => one.driver === driver && one.metadata?.annotations?.[snapshotAnnotations.isDefaultClass] === 'true',
  );
  if (found.length === 1) return found[0]!;
  const why =
    found.length === 0 ? 'cannot find default snapshot class' : `${found.length} default snapshot classes were found`;
  throw new SnapshotProblem('SetDefaultSnapshotClassFailed', `Failed to set default snapshot class with error ${why}`);
}

/**
 * Builds the VolumeSnapshotContent for a new snapshot. `node` is the node whose local disk holds the volume, if any.
 */
export function newContent(
  snapshot: VolumeSnapshot,
  { metadata, driver, deletionPolicy, parameters = {} }: VolumeSnapshotClass,
  { spec }: PersistentVolume,
  node: string | undefined,
): VolumeSnapshotContent {
  const { name, namespace, uid, resourceVersion } = snapshot.metadata!;
  const contentName = contentNameOf(snapshot);
  const secret = filledSecretRef(parameters, 'snapshotter', (place) =>
    place === 'volumesnapshotcontent.name'
      ? contentName
      : ({ 'volumesnapshot.name': name, 'volumesnapshot.namespace': namespace } as Record<string, string>)[place],
  );
  return {
    apiVersion: snapshotApiVersion,
    kind: 'VolumeSnapshotContent',
    metadata: {
      name: contentName,
      finalizers: [snapshotFinalizers.content],
      annotations: {
        // Marks that CreateSnapshot may have been called from this point on.
        [snapshotAnnotations.beingCreated]: 'yes',
        ...(secret && {
          [snapshotAnnotations.deletionSecretName]: secret.name,
          [snapshotAnnotations.deletionSecretNamespace]: secret.namespace,
        }),
      },
      ...(node !== undefined && { labels: { [snapshotNodeLabel]: node } }),
    },
    spec: {
      driver,
      deletionPolicy,
      volumeSnapshotClassName: metadata!.name!,
      source: { volumeHandle: spec!.csi!.volumeHandle },
      sourceVolumeMode: spec!.volumeMode ?? 'Filesystem',
      volumeSnapshotRef: {
        apiVersion: snapshotApiVersion,
        kind: 'VolumeSnapshot',
        name,
        namespace,
        uid,
        resourceVersion,
      },
    },
  };
}

/** Derives the snapshot's status from that of its VolumeSnapshotContent. */
export function statusOf(
  { status: before }: VolumeSnapshot,
  { metadata, status }: VolumeSnapshotContent,
): NonNullable<VolumeSnapshot['status']> {
  const { error: _, ...kept } = before ?? {};
  const { creationTime, restoreSize, error, readyToUse = false } = status ?? {};
  return {
    ...kept,
    boundVolumeSnapshotContentName: metadata!.name!,
    readyToUse,
    ...(creationTime !== undefined && { creationTime: timestampOf(creationTime / 1e6) }),
    ...(restoreSize !== undefined && { restoreSize: sizeText(BigInt(restoreSize)) }),
    ...(!readyToUse && error && { error }),
  };
}

/**
 * Sets the error in a status and marks it as not ready to use. Returns `status` itself if the message is unchanged, so
 * that a persisting problem is written only once.
 */
export function withError<S extends { error?: { message?: string; time?: string }; readyToUse?: boolean }>(
  status: S | undefined,
  message: string,
  nowMs: number,
): S {
  if (status?.error?.message === message) return status;
  return { ...(status as S), readyToUse: false, error: { message, time: timestampOf(nowMs) } };
}

/** Returns the key of the snapshot from which the claim is still being restored, if any. */
export function restoredBy({ metadata, spec, status }: PersistentVolumeClaim): string[] {
  const source = spec?.dataSourceRef ?? spec?.dataSource;
  if (source?.kind !== 'VolumeSnapshot' || source.apiGroup !== snapshotGroup) return [];
  return status?.phase === 'Bound' || status?.phase === 'Lost' ? [] : [`${metadata?.namespace}/${source.name}`];
}

/** Returns the key of the source claim while the snapshot is not ready. */
export function takenOf({ metadata, spec, status }: VolumeSnapshot): string[] {
  const claim = spec.source.persistentVolumeClaimName;
  return claim === undefined || status?.readyToUse === true ? [] : [`${metadata?.namespace}/${claim}`];
}
