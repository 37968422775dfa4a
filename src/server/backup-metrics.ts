import { isOverdue, type ScheduleState } from '../backup/health.ts';
import type { Clock } from '../lib/clock.ts';
import type { MetricsRegistry } from '../lib/metrics/registry.ts';

/** Registers the backup metrics until `signal` aborts, so that only the leader reports on the schedule. */
export function addBackupMetrics(
  metrics: MetricsRegistry,
  state: ScheduleState,
  clock: Pick<Clock, 'nowMs'>,
  signal: AbortSignal,
): void {
  const gauge = (name: string, help: string, read: () => number | undefined) =>
    metrics.sampled(
      { name: `trimast_state_backup_${name}`, help, type: 'gauge' },
      () => {
        const value = read();
        return value === undefined ? [] : [[[], value]];
      },
      signal,
    );
  gauge('last_success_timestamp_seconds', 'When the newest state backup that counts for the schedule was taken.', () =>
    state.lastAt === undefined ? undefined : Date.parse(state.lastAt) / 1000,
  );
  gauge('failed', 'Whether the last attempt at a state backup failed, or the newest backup is damaged.', () =>
    Number(state.problem !== undefined),
  );
  gauge('overdue', 'Whether a state backup is over 15 minutes late.', () => Number(isOverdue(state, clock.nowMs())));
}
