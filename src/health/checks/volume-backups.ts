/** Finds volume backups that failed, are stale or are suspended, and problems of their repository. */
import type { PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import {
  backupResources,
  policyName,
  type VolumeBackup,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { type BackupObjects, claimProblem, policyProblems } from '../../backup/volumes/health.ts';
import { holdAdvice, holdAnnotations, isHeld } from '../../backup/volumes/hold.ts';
import { withoutHookOutput } from '../../backup/volumes/hooks.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { Check, Permission, Selection, Sources } from '../check.ts';
import { type Problem, problemOf } from '../problem.ts';

const remedy =
  'Fix the cause, then run "trimast volume backup create -A". "kubectl get volumebackups -A" shows the status of each claim';

const activePolicies: Selection<VolumeBackupPolicy> = {
  resource: backupResources.policies,
  only: { name: policyName },
  select: (policy) => ((policy as VolumeBackupPolicy).spec.suspend ? undefined : (policy as VolumeBackupPolicy)),
};
const allBackups: Selection<VolumeBackup> = {
  resource: backupResources.backups,
  select: (backup) => backup as VolumeBackup,
};
const heldClaims: Selection<PersistentVolumeClaim> = {
  resource: resources.persistentVolumeClaims,
  select(claim) {
    if (!isHeld(claim as PersistentVolumeClaim)) return undefined;
    const { namespace = '', name = '' } = claim.metadata!;
    return { metadata: { namespace, name, annotations: holdAnnotations } };
  },
};

/** Reads the policy. The other `parts` are read only while volume backups are on. */
export async function observeVolumeBackups(
  sources: Sources,
  parts: readonly ('backups' | 'claims')[],
): Promise<BackupObjects> {
  const [policy] = await sources.objects(activePolicies);
  const [backups, claims] = await Promise.all([
    policy && parts.includes('backups') ? sources.objects(allBackups) : [],
    policy && parts.includes('claims') ? sources.objects(heldClaims) : [],
  ]);
  return { policy, backups, claims };
}

function checkOf(
  name: string,
  reader: Permission,
  part: 'backups' | 'claims',
  evaluate: (objects: BackupObjects, nowMs: number) => Problem[],
): Check {
  const run: Check['run'] = async (sources, nowMs) => evaluate(await observeVolumeBackups(sources, [part]), nowMs);
  return { name, readers: [reader], run };
}

export const volumeRepositoryCheck = checkOf(
  'the volume backup repository',
  { type: 'list', resource: backupResources.policies },
  'backups',
  repositoryProblems,
);

export const volumeBackupCheck = checkOf(
  'volume backups',
  { type: 'list', resource: backupResources.backups, isNamespaced: true },
  'backups',
  backupProblems,
);

export const heldClaimCheck = checkOf(
  'suspended volume backups',
  { type: 'list', resource: resources.persistentVolumeClaims, isNamespaced: true },
  'claims',
  heldClaimProblems,
);

export function repositoryProblems({ policy, backups }: BackupObjects, nowMs: number): Problem[] {
  const subject = { kind: 'VolumeBackupPolicy', name: policyName };
  const messages = policy ? policyProblems(policy, backups, nowMs) : [];
  return messages.map((message) => problemOf('volume-repository-failed', subject, message, remedy));
}

export function backupProblems({ backups }: BackupObjects, nowMs: number): Problem[] {
  return backups.flatMap((backup) => {
    const text = claimProblem(backup, nowMs);
    if (text === undefined) return [];
    const { metadata, status } = backup;
    const hasFailed = (status?.problem ?? status?.verifyProblem) !== undefined;
    const subject = { kind: 'VolumeBackup', namespace: metadata!.namespace, name: metadata!.name! };
    const message = withoutHookOutput(text);
    const detail = message === text ? undefined : text;
    return problemOf(hasFailed ? 'volume-backup-failed' : 'volume-backup-stale', subject, message, remedy, detail);
  });
}

export function heldClaimProblems({ claims = [] }: BackupObjects): Problem[] {
  return claims.filter(isHeld).map((claim) => {
    const subject = {
      kind: 'PersistentVolumeClaim',
      namespace: claim.metadata!.namespace,
      name: claim.metadata!.name!,
    };
    return problemOf('volume-backup-held', subject, holdAdvice(keyOf(claim)), 'Until then, the claim gets no backups');
  });
}
