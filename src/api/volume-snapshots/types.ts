/** The types of `snapshot.storage.k8s.io/v1`, the standard custom resources for CSI volume snapshots. */
import type { ObjectReference } from '../generated/types/core-v1.ts';
import type { ObjectMeta } from '../generated/types/meta-v1.ts';
import type { GroupVersionResource } from '../types.ts';

export const snapshotGroup = 'snapshot.storage.k8s.io';
export const snapshotApiVersion = `${snapshotGroup}/v1`;

const resourceOf = <R extends string>(resource: R) => ({ group: snapshotGroup, version: 'v1', resource }) as const;

export const snapshotResources = {
  snapshots: resourceOf('volumesnapshots'),
  contents: resourceOf('volumesnapshotcontents'),
  classes: resourceOf('volumesnapshotclasses'),
} as const satisfies Record<string, GroupVersionResource>;

interface SnapshotObject {
  apiVersion?: string;
  kind?: string;
  metadata?: ObjectMeta;
}

export type DeletionPolicy = 'Delete' | 'Retain';

export interface SnapshotError {
  message?: string;
  time?: string;
}

/** A user's request for a snapshot. */
export interface VolumeSnapshot extends SnapshotObject {
  spec: {
    /** Exactly one is set: the claim to snapshot, or the content of an existing snapshot. */
    source: { persistentVolumeClaimName?: string; volumeSnapshotContentName?: string };
    volumeSnapshotClassName?: string;
  };
  status?:
    | {
        boundVolumeSnapshotContentName?: string;
        creationTime?: string;
        readyToUse?: boolean;
        restoreSize?: string;
        error?: SnapshotError;
      }
    | undefined;
}

/** A snapshot in the driver's storage. */
export interface VolumeSnapshotContent extends SnapshotObject {
  spec: {
    /** Exactly one is set: the volume to snapshot, or an existing snapshot. */
    source: { volumeHandle?: string; snapshotHandle?: string };
    volumeSnapshotRef: ObjectReference;
    deletionPolicy: DeletionPolicy;
    driver: string;
    volumeSnapshotClassName?: string;
    sourceVolumeMode?: string;
  };
  status?:
    | {
        snapshotHandle?: string;
        /** Unix time in nanoseconds. The last digits are lost to floating-point precision. */
        creationTime?: number;
        readyToUse?: boolean;
        restoreSize?: number;
        error?: SnapshotError;
      }
    | undefined;
}

export interface VolumeSnapshotClass extends SnapshotObject {
  driver: string;
  deletionPolicy: DeletionPolicy;
  parameters?: Record<string, string>;
}

/** The standard annotation names, which other controllers rely on. */
export const snapshotAnnotations = {
  isDefaultClass: 'snapshot.storage.kubernetes.io/is-default-class',
  /** On a VolumeSnapshotContent: its VolumeSnapshot is being deleted, so the driver's snapshot may be deleted too. */
  beingDeleted: 'snapshot.storage.kubernetes.io/volumesnapshot-being-deleted',
  /** On a VolumeSnapshotContent: creation was requested from the driver, and the outcome is not yet known. */
  beingCreated: 'snapshot.storage.kubernetes.io/volumesnapshot-being-created',
  deletionSecretName: 'snapshot.storage.kubernetes.io/deletion-secret-name',
  deletionSecretNamespace: 'snapshot.storage.kubernetes.io/deletion-secret-namespace',
} as const;

/**
 * A VolumeSnapshotContent label that names the node whose disk holds the snapshot. The snapshot can be used only on
 * that node.
 */
export const snapshotNodeLabel = 'snapshot.storage.kubernetes.io/managed-by';

export const snapshotFinalizers = {
  content: 'snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection',
  bound: 'snapshot.storage.kubernetes.io/volumesnapshot-bound-protection',
  source: 'snapshot.storage.kubernetes.io/volumesnapshot-as-source-protection',
  claim: 'snapshot.storage.kubernetes.io/pvc-as-source-protection',
} as const;
