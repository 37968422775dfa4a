/** The kinds that describe backups, restores and moves of local volumes. */
import type { PersistentVolume } from '../generated/types/core-v1.ts';
import type { TypedObject } from '../types.ts';

export const backupGroup = 'backup.trimast.io';
export const backupApiVersion = `${backupGroup}/v1`;

export const backupResources = {
  policies: { group: backupGroup, version: 'v1', resource: 'volumebackuppolicies' },
  backups: { group: backupGroup, version: 'v1', resource: 'volumebackups' },
  transfers: { group: backupGroup, version: 'v1', resource: 'volumetransfers' },
} as const;

/** A cluster has at most one policy. */
export const policyName = 'default';
/** Holds the repository's password and the S3 credentials. */
export const repositorySecret = { namespace: 'kube-system', name: 'volume-backup' } as const;
/** A claim on which this is "true" is not backed up. */
export const skipAnnotation = `${backupGroup}/skip`;
/** Names the transfer that works on a claim. The scheduler holds the claim's pods back meanwhile. */
export const transferAnnotation = `${backupGroup}/transfer`;

/** How many backups of each claim stay. A backup stays if any rule keeps it. */
export interface Retention {
  readonly last: number;
  readonly daily?: number | undefined;
  readonly weekly?: number | undefined;
  readonly monthly?: number | undefined;
}

export interface VolumeBackupPolicy extends TypedObject {
  readonly spec: {
    /** `s3://BUCKET/PREFIX` or an absolute directory. The repository is `volumes` below it. */
    readonly to: string;
    readonly s3?: { readonly endpoint: string; readonly region?: string | undefined } | undefined;
    readonly schedule: string;
    readonly keep: Retention;
    readonly suspend?: boolean | undefined;
    /** Any change of the spec has the repository checked, and created if it is missing. */
    readonly requestedAt?: string | undefined;
  };
  readonly status?: PolicyStatus | undefined;
}

export interface PolicyStatus {
  /** The generation that was last tried, and the one whose repository was last opened. */
  readonly observedGeneration?: number | undefined;
  readonly readyGeneration?: number | undefined;
  /** The node that is maintaining the repository now. */
  readonly node?: string | undefined;
  readonly problem?: string | undefined;
  readonly failures?: number | undefined;
  readonly finishedAt?: string | undefined;
  readonly prunedAt?: string | undefined;
}

/** The state of the backups of the claim with the same name. The backups themselves are listed in the repository. */
export interface VolumeBackup extends TypedObject {
  /** A new value asks for a backup now. */
  readonly spec?: { readonly requestedAt?: string | undefined } | undefined;
  readonly status?: BackupStatus | undefined;
}

export interface BackupStatus {
  /** Of the latest attempt, as are the next five fields. */
  readonly phase?: 'Running' | 'Succeeded' | 'Failed' | undefined;
  readonly observedRequest?: string | undefined;
  readonly volumeId?: string | undefined;
  readonly startedAt?: string | undefined;
  readonly finishedAt?: string | undefined;
  readonly progress?: string | undefined;
  /** Stays from a failure until the next success. */
  readonly problem?: string | undefined;
  readonly failures?: number | undefined;
  /** Of the latest success, as are the next two fields. */
  readonly lastSuccessAt?: string | undefined;
  readonly snapshot?: string | undefined;
  readonly bytes?: number | undefined;
  /** Without another success, the backup is stale from then on. */
  readonly staleAt?: string | undefined;
}

/** Gives a claim a new volume on `node`: from a backup if `restore` is set, else by moving its present volume. */
export interface VolumeTransfer extends TypedObject {
  readonly spec: {
    readonly namespace: string;
    readonly claim: string;
    readonly node: string;
    /** `bytes` is the least capacity of the new volume. */
    readonly restore?: { readonly snapshot: string; readonly bytes: number } | undefined;
  };
  readonly status?: TransferStatus | undefined;
}

export const finalPhases = ['Succeeded', 'Skipped', 'Failed'] as const;
export type TransferPhase =
  | 'Stopping'
  | 'Copying'
  | 'Rebinding'
  | 'Cleaning'
  | 'Undoing'
  | (typeof finalPhases)[number];

export interface TransferStatus {
  readonly phase?: TransferPhase | undefined;
  readonly message?: string | undefined;
  /** Why it is being undone. */
  readonly cause?: string | undefined;
  readonly claimUid?: string | undefined;
  /** The volume that the claim had. Absent: it had none. */
  readonly source?: { readonly node: string; readonly volumeId: string } | undefined;
  readonly bytes?: number | undefined;
  readonly failures?: number | undefined;
  /** The replacement, recorded before the claim's PersistentVolume is deleted. */
  readonly volume?: PersistentVolume | undefined;
  readonly finishedAt?: string | undefined;
}

export function isFinal({ status }: VolumeTransfer): boolean {
  return finalPhases.some((phase) => phase === status?.phase);
}

export function isStale({ status }: VolumeBackup, nowMs: number): boolean {
  return Date.parse(status?.staleAt ?? '') < nowMs;
}
