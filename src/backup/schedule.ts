/**
 * Computes when the next backup is due. A schedule is an interval between backups (`every 6h`, `30m`) or five cron
 * fields in UTC (`30 3 * * *`) with lists, ranges and steps. As in cron, if day of month and day of week are both set,
 * either may match. Pure.
 */
import { readSchedule } from '../api/kinds/cron-job/schedule.ts';
import { parseDurationMs } from '../lib/duration.ts';
import { BackupError } from './backup-error.ts';

export type Schedule =
  | { readonly type: 'interval'; readonly intervalMs: number }
  | { readonly type: 'cron'; readonly fields: readonly CronField[] };

interface CronField {
  readonly values: ReadonlySet<number>;
  readonly any: boolean;
}

const shortestIntervalMs = 5_000;
const longestFirstWaitMs = 24 * 3_600_000;
/** A date such as February 29 comes at least once in eight years. */
const searchedDays = 8 * 366;

/** @throws BackupError invalid */
export function parseSchedule(text: string): Schedule {
  const everyMs = parseDurationMs(text.trim().replace(/^@?every\s+/, ''), { days: true });
  const schedule = everyMs === undefined ? readSchedule(text, 'crontab') : { everyMs };
  if (typeof schedule === 'string')
    throw invalid(text, `expected an interval such as "6h" or five cron fields such as "30 3 * * *" (${schedule})`);
  if ('everyMs' in schedule) {
    if (schedule.everyMs < shortestIntervalMs)
      throw invalid(text, `the shortest interval is ${shortestIntervalMs / 1000}s`);
    return { type: 'interval', intervalMs: schedule.everyMs };
  }
  if (schedule.zone !== undefined) throw invalid(text, 'schedules are in UTC; remove the time zone');
  return { type: 'cron', fields: schedule.fields.map(({ values, isAny }) => ({ values, any: isAny })) };
}

/**
 * Returns the due time in Unix milliseconds. An interval counts from `lastMs`, and is due now if that is undefined or
 * the interval has passed. A cron schedule is due at its first match after `lastMs`, which may be in the past, or after
 * now if `lastMs` is undefined.
 */
export function nextDueMs(schedule: Schedule, lastMs: number | undefined, nowMs: number): number {
  if (schedule.type === 'interval') return lastMs === undefined ? nowMs : Math.max(nowMs, lastMs + schedule.intervalMs);
  // A backup that was missed while there was no leader is still due.
  return nextCronMs(schedule.fields, lastMs === undefined ? nowMs : lastMs);
}

/**
 * Returns when an empty target gets its first backup: at `notBefore`, or now if that is unset, past, or more than a day
 * away. A time that was written under a wrong clock must not prevent backups.
 */
export function firstDueMs(notBefore: string | undefined, nowMs: number): number {
  const waitMs = Date.parse(notBefore ?? '') - nowMs;
  return waitMs > 0 && waitMs <= longestFirstWaitMs ? nowMs + waitMs : nowMs;
}

function nextCronMs(fields: readonly CronField[], afterMs: number): number {
  const [minutes, hours, monthDays, months, weekDays] = fields as [
    CronField,
    CronField,
    CronField,
    CronField,
    CronField,
  ];
  const start = new Date(afterMs);
  for (let offset = 0; offset <= searchedDays; offset++) {
    const day = new Date(Date.UTC(start.getUTCFullYear(), start.getUTCMonth(), start.getUTCDate() + offset));
    if (!months.values.has(day.getUTCMonth() + 1)) continue;
    const inMonth = monthDays.values.has(day.getUTCDate());
    const inWeek = weekDays.values.has(day.getUTCDay());
    if (monthDays.any || weekDays.any ? !(inMonth && inWeek) : !(inMonth || inWeek)) continue;
    for (const hour of [...hours.values].sort((a, b) => a - b)) {
      for (const minute of [...minutes.values].sort((a, b) => a - b)) {
        const candidateMs = day.getTime() + hour * 3_600_000 + minute * 60_000;
        if (candidateMs > afterMs) return candidateMs;
      }
    }
  }
  return Number.POSITIVE_INFINITY;
}

function invalid(text: string, why: string): BackupError {
  return new BackupError('invalid', `backup schedule ${JSON.stringify(text)}: ${why}`);
}
