/** Which backups begin now, and when the repository is maintained. Pure. */
import type { Node, PersistentVolume, PersistentVolumeClaim } from '../../api/generated/types/core-v1.ts';
import { skipAnnotation, type VolumeBackup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { backoffMs } from '../../client/backoff.ts';
import { keyOf } from '../../client/object-cache.ts';
import { isFromFuture } from '../../lib/clock.ts';
import { nextDueMs, parseSchedule, type Schedule } from '../schedule.ts';
import { canHoldVolumes, type LocalVolume, localVolumeOf } from './local-volume.ts';

const hourMs = 3_600_000;
/** A claim that lives for minutes is not worth a backup, and one that was just created has nothing in it. */
const firstBackupMs = hourMs;
/** A backup is stale when the following one is due too, or when it is this late. */
const maxLateMs = 12 * hourMs;
/** Each attempt pauses the volume's writers, so retries back off. */
const firstRetryMs = 60_000;
const lastRetryMs = hourMs;
const pruneEveryMs = 24 * hourMs;

export interface BackupWorld {
  readonly policy: VolumeBackupPolicy | undefined;
  readonly claims: readonly PersistentVolumeClaim[];
  readonly volume: (name: string) => PersistentVolume | undefined;
  readonly backups: readonly VolumeBackup[];
  readonly nodes: readonly Node[];
  /** The backups that this leader is following, with their nodes. */
  readonly running: ReadonlyMap<string, string>;
  readonly isMaintaining: boolean;
  readonly isRestoring: boolean;
  readonly nowMs: number;
}

export interface Start {
  readonly claim: PersistentVolumeClaim;
  readonly backup: VolumeBackup;
  readonly volume: LocalVolume;
}

export interface Maintenance {
  readonly node: string;
  readonly mayCreate: boolean;
  readonly expire: boolean;
  readonly prune: boolean;
}

export interface BackupPlan {
  /** Claims that need a VolumeBackup, and VolumeBackups that are not needed. */
  readonly create: PersistentVolumeClaim[];
  readonly remove: VolumeBackup[];
  readonly staleAt: { readonly backup: VolumeBackup; readonly at: string }[];
  readonly start: Start[];
  maintain?: Maintenance;
  /** What keeps the policy from working. */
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
  for (const claim of world.claims.filter(isProtected)) {
    const volume = localVolumeOf(claim, world.volume(claim.spec?.volumeName ?? ''));
    const backup = unmatched.get(keyOf(claim));
    if (!backup && volume) plan.create.push(claim);
    if (!backup || backup.metadata?.ownerReferences?.[0]?.uid !== claim.metadata?.uid) continue;
    unmatched.delete(keyOf(claim));
    if (running.has(keyOf(claim))) continue;
    const scheduledMs = scheduledAtMs(schedule, claim, backup, nowMs);
    const at = new Date(Math.min(after(schedule, scheduledMs), scheduledMs + maxLateMs)).toISOString();
    if (at !== backup.status?.staleAt) plan.staleAt.push({ backup, at });
    // A claim that has lost its volume keeps its VolumeBackup, which goes stale.
    if (!volume) continue;
    const dueMs = dueAtMs(schedule, scheduledMs, backup, volume, nowMs);
    if (dueMs <= nowMs) due.push({ claim, backup, volume });
    else plan.wakeAtMs = Math.min(plan.wakeAtMs, dueMs);
  }
  plan.remove.push(...unmatched.values());
  if (world.isMaintaining) return plan;

  const { isFirst, atMs } = maintenanceDue(policy, world);
  if (atMs > nowMs) plan.wakeAtMs = Math.min(plan.wakeAtMs, atMs);
  // Maintenance locks the repository, so it never runs beside backups.
  if (atMs <= nowMs && (isFirst || due.length === 0)) {
    if (running.size > 0) return plan;
    const maintain = maintenance(policy, world);
    return maintain ? { ...plan, maintain } : { ...plan, problem: 'no ready node has local storage' };
  }
  if (!isReady(policy)) return plan;
  const busy = new Set(running.values());
  for (const start of due.sort((a, b) => rankOf(a.backup) - rankOf(b.backup))) {
    if (!busy.has(start.volume.node)) plan.start.push(start);
    busy.add(start.volume.node);
  }
  return plan;
}

/** Or what is wrong with it. */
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
const retryMs = (failures = 1) => backoffMs(failures - 1, firstRetryMs, lastRetryMs);

/** Zero for a time that is missing, or that was recorded under a clock that ran ahead. */
function pastMs(time: string | undefined, nowMs: number): number {
  const ms = Date.parse(time ?? '') || 0;
  return isFromFuture(ms, nowMs) ? 0 : ms;
}

/** Ephemeral claims end with their pod. */
export function isProtected({ metadata }: PersistentVolumeClaim): boolean {
  const isEphemeral = metadata?.ownerReferences?.some(({ kind, controller }) => kind === 'Pod' && controller);
  return !isEphemeral && metadata?.annotations?.[skipAnnotation] !== 'true';
}

function scheduledAtMs(schedule: Schedule, claim: PersistentVolumeClaim, backup: VolumeBackup, nowMs: number): number {
  const lastMs = pastMs(backup.status?.lastSuccessAt, nowMs);
  if (lastMs > 0) return after(schedule, lastMs);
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
  return Math.min(failedMs + retryMs(status.failures), after(schedule, failedMs));
}

/** What an earlier leader began comes first, then whatever was tried longest ago. */
function rankOf({ status }: VolumeBackup): number {
  return status?.phase === 'Running' ? -1 : Date.parse(status?.startedAt ?? '') || 0;
}

/** `isFirst`: it goes before backups that are due. */
function maintenanceDue(policy: VolumeBackupPolicy, { backups, isRestoring, nowMs }: BackupWorld) {
  const { metadata, status = {} } = policy;
  if (status.node !== undefined || status.observedGeneration !== metadata?.generation)
    return { isFirst: true, atMs: 0 };
  const lastMs = pastMs(status.finishedAt, nowMs);
  if (status.problem !== undefined)
    return { isFirst: true, atMs: status.failures ? lastMs + retryMs(status.failures) : 0 };
  const hasNews = backups.some(
    (backup) => backup.status?.phase === 'Succeeded' && pastMs(backup.status.finishedAt, nowMs) > lastMs,
  );
  return { isFirst: nowMs - lastMs > pruneEveryMs, atMs: hasNews && !isRestoring ? 0 : Number.POSITIVE_INFINITY };
}

function maintenance(policy: VolumeBackupPolicy, { nodes, isRestoring, nowMs }: BackupWorld): Maintenance | undefined {
  const { status = {} } = policy;
  const names = nodes.filter(canHoldVolumes).map(({ metadata }) => metadata!.name!);
  // After a failure, the next node tries.
  const node = names.find((name) => name === status.node) ?? names.sort()[(status.failures ?? 0) % names.length];
  if (node === undefined) return undefined;
  const expire = isReady(policy) && !isRestoring;
  const prune = expire && nowMs - pastMs(status.prunedAt, nowMs) > pruneEveryMs;
  return { node, mayCreate: !isReady(policy), expire, prune };
}
