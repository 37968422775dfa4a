/**
 * Decides which VolumeBackup objects are created, removed or given a new `staleAt`, which backups and trial restores
 * start, and when the repository is maintained. Pure.
 */
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { skipAnnotation, type VolumeBackup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import { nextDueMs, parseSchedule, type Schedule } from '../schedule.ts';
import { leastRetryMs } from './consistency.ts';
import { type LocalVolume, localVolumeOf } from './local-volume.ts';
import { type Maintenance, maintenanceDue, planMaintenance } from './maintenance-plan.ts';
import { hasOwnerChanged, isInRepository, mayWrite } from './ownership.ts';
import { hourMs, pastMs, retryMs } from './times.ts';

export type { Maintenance };

/**
 * A new claim's first backup is due after this long, unless the schedule is due sooner. Short-lived claims are not
 * worth a backup, and a new claim is usually empty.
 */
const firstBackupMs = hourMs;
/**
 * A claim's backups are stale once the next backup is overdue by this long, or by a whole schedule interval if that is
 * shorter.
 */
const maxLateMs = 12 * hourMs;

export interface BackupWorld {
  readonly policy: VolumeBackupPolicy | undefined;
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volume: (name: string) => PersistentVolume | undefined;
  readonly backups: readonly VolumeBackup[];
  readonly nodes: readonly Node[];
  /** Maps the key of each claim whose backup or trial restore this leader is polling to the node that runs it. */
  readonly running: ReadonlyMap<string, string>;
  readonly isMaintaining: boolean;
  readonly isRestoring: boolean;
  readonly nowMs: number;
  /** This cluster's identity: see `ownership.ts`. */
  readonly cluster?: string | undefined;
}

export interface Start {
  readonly claim: PersistentVolumeClaim;
  readonly backup: VolumeBackup;
  readonly volume: LocalVolume;
}

export interface BackupPlan {
  /** The protected claims that have a local volume but no VolumeBackup yet. */
  readonly create: PersistentVolumeClaim[];
  readonly remove: VolumeBackup[];
  readonly staleAt: { readonly backup: VolumeBackup; readonly at: string }[];
  readonly start: Start[];
  verify?: Start[];
  maintain?: Maintenance;
  /** The reason why the policy cannot work. */
  problem?: string;
  wakeAtMs: number;
}

export function planBackups(world: BackupWorld): BackupPlan {
  const { policy, backups, running, nowMs } = world;
  const plan: BackupPlan = { create: [], remove: [], staleAt: [], start: [], wakeAtMs: Number.POSITIVE_INFINITY };
  if (!policy || policy.spec.suspend) return { ...plan, remove: [...backups] };
  const schedule = readSchedule(policy.spec.schedule);
  if (typeof schedule === 'string') return { ...plan, problem: schedule };

  const unmatched = new Map(backups.map((backup) => [keyOf(backup), backup]));
  const due: Start[] = [];
  const trials: Start[] = [];
  const holders = new Set<string>();
  for (const claim of world.claims.filter(isProtected)) {
    const volume = localVolumeOf(claim, world.volume(claim.spec?.volumeName ?? ''));
    const backup = unmatched.get(keyOf(claim));
    if (volume) holders.add(volume.node);
    if (!backup && volume) plan.create.push(claim);
    if (!backup || backup.metadata?.ownerReferences?.[0]?.uid !== claim.metadata?.uid) continue;
    unmatched.delete(keyOf(claim));
    if (running.has(keyOf(claim))) continue;
    const scheduledMs = scheduledAtMs(schedule, claim, backup, policy, nowMs);
    const at = new Date(Math.min(after(schedule, scheduledMs), scheduledMs + maxLateMs)).toISOString();
    if (at !== backup.status?.staleAt) plan.staleAt.push({ backup, at });
    // A claim that has lost its volume keeps its VolumeBackup, which goes stale.
    if (!volume) continue;
    const { verifyRequestedAt } = backup.spec ?? {};
    if (verifyRequestedAt !== undefined && verifyRequestedAt !== backup.status?.observedVerifyRequest)
      trials.push({ claim, backup, volume });
    if (!mayWrite(policy, world.cluster)) continue;
    const dueMs = hasOwnerChanged(backup, policy) ? 0 : dueAtMs(schedule, scheduledMs, backup, volume, nowMs);
    if (dueMs <= nowMs) due.push({ claim, backup, volume });
    else plan.wakeAtMs = Math.min(plan.wakeAtMs, dueMs);
  }
  plan.remove.push(...unmatched.values());
  if (world.isMaintaining) return plan;

  const { isFirst, atMs } = maintenanceDue(policy, world, holders);
  if (atMs > nowMs) plan.wakeAtMs = Math.min(plan.wakeAtMs, atMs);
  // Maintenance locks the repository, so it never runs concurrently with backups.
  if (atMs <= nowMs && (isFirst || due.length === 0)) {
    if (running.size > 0) return plan;
    const maintain = planMaintenance(policy, world, holders);
    return maintain ? { ...plan, maintain } : { ...plan, problem: 'no ready node has local storage' };
  }
  if (!isReady(policy)) return plan;
  const busy = new Set(running.values());
  const takeNode = ({ volume }: Start) => !busy.has(volume.node) && busy.add(volume.node);
  plan.start.push(...due.sort((a, b) => rankOf(a.backup) - rankOf(b.backup)).filter(takeNode));
  if (trials.length > 0) plan.verify = trials.filter(takeNode);
  return plan;
}

/** Returns the parsed schedule, or an error message. */
export function readSchedule(text: string): Schedule | string {
  try {
    const schedule = parseSchedule(text);
    const isNever = Number.isNaN(new Date(after(schedule, after(schedule, 0))).getTime());
    return isNever ? `backup schedule ${JSON.stringify(text)} is never due` : schedule;
  } catch (error) {
    return (error as Error).message;
  }
}

const after = (schedule: Schedule, ms: number) => (Number.isFinite(ms) ? nextDueMs(schedule, ms, 0) : ms);
const isReady = ({ metadata, status }: VolumeBackupPolicy) => status?.readyGeneration === metadata?.generation;

/**
 * Whether the claim is eligible for backups. Skipped claims and ephemeral claims, which are deleted with their pod, are
 * not.
 */
export function isProtected({ metadata }: PersistentVolumeClaim): boolean {
  const isEphemeral = metadata?.ownerReferences?.some(({ kind, controller }) => kind === 'Pod' && controller);
  return !isEphemeral && metadata?.annotations?.[skipAnnotation] !== 'true';
}

function scheduledAtMs(
  schedule: Schedule,
  claim: PersistentVolumeClaim,
  backup: VolumeBackup,
  policy: VolumeBackupPolicy,
  nowMs: number,
): number {
  const lastMs = pastMs(backup.status?.lastSuccessAt, nowMs);
  // The claim is due at once if its last backup is lost or is in another repository.
  if (lastMs > 0) return isInRepository(backup, policy) ? after(schedule, lastMs) : lastMs;
  const createdMs = pastMs(claim.metadata?.creationTimestamp, nowMs);
  const firstMs = Math.min(after(schedule, createdMs), createdMs + firstBackupMs);
  return Math.max(firstMs, pastMs(backup.metadata?.creationTimestamp, nowMs));
}

function dueAtMs(schedule: Schedule, scheduledMs: number, backup: VolumeBackup, volume: LocalVolume, nowMs: number) {
  const { spec, status } = backup;
  const isRequested = spec?.requestedAt !== undefined && spec.requestedAt !== status?.observedRequest;
  if (isRequested || status?.phase === 'Running') return 0;
  if (status?.phase !== 'Failed') return scheduledMs;
  if (status.volumeId !== volume.volumeId) return 0;
  const failedMs = pastMs(status.finishedAt, nowMs);
  return Math.min(
    failedMs + Math.max(retryMs(status.failures), leastRetryMs(status.problem)),
    after(schedule, failedMs),
  );
}

/** Backups that an earlier leader started come first, then those whose last attempt is oldest. */
function rankOf({ status }: VolumeBackup): number {
  return status?.phase === 'Running' ? -1 : Date.parse(status?.startedAt ?? '') || 0;
}
