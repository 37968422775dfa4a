import { backupWarning, type ScheduleState } from '../../backup/health.ts';

interface Reported {
  readonly warnings?: readonly string[] | undefined;
  readonly backups?: ScheduleState | undefined;
}

/** What `trimast status` prints below a master: its own warnings, and a failed or overdue state backup. */
export function warningsOf({ warnings = [], backups }: Reported, nowMs = Date.now()): { warnings?: readonly string[] } {
  const backup = backups && backupWarning(backups, nowMs);
  const all = [...warnings, ...(backup === undefined ? [] : [backup])];
  return all.length > 0 ? { warnings: all } : {};
}
