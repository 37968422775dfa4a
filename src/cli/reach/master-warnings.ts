import { backupWarning, type ScheduleState } from '../../backup/health.ts';

interface Reported {
  readonly warnings?: readonly string[] | undefined;
  readonly backups?: ScheduleState | undefined;
}

/**
 * Returns the warnings that `trimast status` prints below a master: its own, and any about the state backups, such as a
 * failed or overdue one.
 */
export function warningsOf({ warnings = [], backups }: Reported, nowMs = Date.now()): { warnings?: readonly string[] } {
  const backup = backups && backupWarning(backups, nowMs);
  const all = [...warnings, ...(backup === undefined ? [] : [backup])];
  return all.length > 0 ? { warnings: all } : {};
}
