/** Tells whether scheduled backups are failing or overdue, for `trimast status` and the metrics. Pure. */

/** The time allowed for writing a due backup before it counts as overdue. */
export const backupGraceMs = 15 * 60_000;

export interface ScheduleState {
  readonly lastAt?: string | undefined;
  /** When the next backup is due. The time does not advance until that backup succeeds. */
  readonly nextAt?: string | undefined;
  readonly problem?: string | undefined;
  /** A warning about other backups in the target. */
  readonly warning?: string | undefined;
}

export function isOverdue({ nextAt }: ScheduleState, nowMs: number): boolean {
  return nextAt !== undefined && nowMs > Date.parse(nextAt) + backupGraceMs;
}

export function backupWarning(state: ScheduleState, nowMs: number): string | undefined {
  const last = state.lastAt === undefined ? 'No earlier one is known' : `The last one is from ${state.lastAt}`;
  if (state.problem !== undefined) return `the state backup failed: ${state.problem}. ${last}`;
  if (isOverdue(state, nowMs)) return `the state backup that was due at ${state.nextAt} is overdue. ${last}`;
  return state.warning;
}
