/** Finds scheduled backups of the cluster state that failed or are overdue. Only the leader knows their status. */
import { backupWarning, isOverdue } from '../../backup/health.ts';
import { type Check, checkFailed, type ObservedMaster } from '../check.ts';
import { type Problem, problemOf, type Subject } from '../problem.ts';
import { leaderOf } from './masters.ts';

export const stateBackupCheck: Check = {
  name: 'state backups',
  readers: ['/debug/status', '/debug/control-plane'].map((path) => ({ type: 'path', path })),
  run: async (sources, nowMs) => stateBackupProblems(await sources.masters(), nowMs),
};

const subject: Subject = { kind: 'Backup', name: 'Cluster state' };

export function stateBackupProblems(masters: readonly ObservedMaster[], nowMs: number): Problem[] {
  const leader = leaderOf(masters);
  if (!leader) return [checkFailed(stateBackupCheck.name, 'no leader responds', 'Check again once a leader does')];
  const state = leader.status?.backups;
  const message = state && backupWarning(state, nowMs);
  if (!state || message === undefined) return [];
  if (state.problem !== undefined)
    return [problemOf('state-backup-failed', subject, message, 'Correct the cause. The leader retries the backup')];
  if (isOverdue(state, nowMs)) {
    const remedy = `Run "trimast backup create" now, and read the log of ${leader.name}`;
    return [problemOf('state-backup-overdue', subject, message, remedy)];
  }
  return [problemOf('state-backup-suspect', subject, message, 'Check a backup with "trimast backup verify FILE"')];
}
