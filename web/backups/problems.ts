/** Describes the state of cluster and volume backups, and what to do about a problem. Pure. */
import type { Backups } from '../api/control-plane.ts';
import type { Metadata } from '../api/table.ts';
import type { Advice } from '../cluster/advice.ts';
import { formatDuration } from '../text/duration.ts';

/** A VolumeBackup has the same name as its PersistentVolumeClaim. */
export interface VolumeBackup {
  readonly metadata: Metadata;
  readonly status?: {
    readonly problem?: string;
    readonly verifyProblem?: string;
    readonly lastSuccessAt?: string;
    readonly staleAt?: string;
  };
}

export const backupKind = 'volumebackups.backup.trimast.io';

/** A backup that is due may take this long before it counts as overdue. */
const graceMs = 15 * 60_000;

const since = (time: string, nowMs: number) => formatDuration(Math.max(0, nowMs - Date.parse(time)));
const lastSuccess = (time: string | undefined, nowMs: number) =>
  time ? `The last successful backup was ${since(time, nowMs)} ago.` : 'No backup has succeeded yet.';

export function adviseOnBackups({ configured, lastAt, nextAt, problem }: Backups, nowMs: number): Advice {
  if (!configured) {
    const todo =
      'Add a “backup” section to each master’s configuration, or run “trimast backup create” for a single backup.';
    return { tone: 'busy', text: 'Scheduled backups of the cluster state are off.', todo };
  }
  const last = lastSuccess(lastAt, nowMs);
  if (problem)
    return {
      tone: 'bad',
      text: `Backup failed: ${problem}`,
      todo: `${last} The leader retries the backup automatically.`,
    };
  if (nextAt && Date.parse(nextAt) + graceMs < nowMs)
    return {
      tone: 'bad',
      text: `Backup is overdue by ${since(nextAt, nowMs)}`,
      todo: `${last} Check the leader’s log.`,
    };
  const next = nextAt ? ` The next is due in ${formatDuration(Math.max(0, Date.parse(nextAt) - nowMs))}.` : '';
  return lastAt ? { tone: 'good', text: last + next } : { tone: 'busy', text: `There is no backup yet.${next}` };
}

export function adviseOnVolume({ status = {} }: VolumeBackup, nowMs: number): Advice {
  const { problem, verifyProblem, lastSuccessAt, staleAt } = status;
  const last = lastSuccess(lastSuccessAt, nowMs);
  if (problem) return { tone: 'bad', text: `Backup failed: ${problem}`, todo: last };
  if (verifyProblem) return { tone: 'bad', text: `Trial restore failed: ${verifyProblem}`, todo: last };
  if (staleAt && Date.parse(staleAt) < nowMs) return { tone: 'bad', text: 'Backup is stale', todo: last };
  return { tone: lastSuccessAt ? 'good' : 'busy', text: last };
}
