/**
 * Computes when a schedule is due in a time zone. A local time that a daylight saving change omits is never due, and
 * one that it repeats is due twice. Pure.
 */
import type { CronField, Schedule } from '../../api/kinds/cron-job/schedule.ts';

const minuteMs = 60_000;
const hourMs = 3_600_000;
const dayMs = 24 * hourMs;
/** How far ahead to search for a start. The rarest date, February 29, comes at least once in eight years. */
const searchedMs = (8 * 366 + 1) * dayMs;
const maxZones = 500;

const formats = new Map<string, Intl.DateTimeFormat>();

/** Returns the zone's offset from UTC at the given time. */
function offsetMs(zone: string, atMs: number): number {
  if (zone === 'UTC') return 0;
  let format = formats.get(zone);
  if (!format) {
    if (formats.size >= maxZones) formats.clear();
    const parts = { year: 'numeric', month: 'numeric', day: 'numeric', hour: 'numeric', minute: 'numeric' } as const;
    format = new Intl.DateTimeFormat('en-US', { timeZone: zone, hourCycle: 'h23', calendar: 'iso8601', ...parts });
    formats.set(zone, format);
  }
  const part = Object.fromEntries(format.formatToParts(atMs).map(({ type, value }) => [type, Number(value)]));
  const local = Date.UTC(part.year!, part.month! - 1, part.day, part.hour, part.minute);
  return local - Math.floor(atMs / minuteMs) * minuteMs;
}

export function isKnownZone(zone: string): boolean {
  try {
    offsetMs(zone, 0);
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns the first start after `afterMs`, in milliseconds since 1970, or undefined if the schedule is never due, as
 * with February 30.
 */
export function nextStart(schedule: Schedule, zone: string, afterMs: number): number | undefined {
  if ('everyMs' in schedule) return Math.floor(afterMs / 1_000) * 1_000 + schedule.everyMs;
  const [minutes, hours, monthDays, months, weekDays] = schedule.fields as [
    CronField,
    CronField,
    CronField,
    CronField,
    CronField,
  ];
  const isDay = (local: Date): boolean => {
    const inMonth = monthDays.values.has(local.getUTCDate());
    const inWeek = weekDays.values.has(local.getUTCDay());
    const either = !monthDays.isAny && !weekDays.isAny;
    return months.values.has(local.getUTCMonth() + 1) && (either ? inMonth || inWeek : inMonth && inWeek);
  };
  let atMs = (Math.floor(afterMs / minuteMs) + 1) * minuteMs;
  while (atMs - afterMs < searchedMs) {
    const localMs = atMs + offsetMs(zone, atMs);
    const local = new Date(localMs);
    const restOfHour = hourMs - (localMs % hourMs);
    if (!isDay(local)) {
      // Skip this day. The UTC offset may change during the day, so advance through its last hours one at a time.
      const restOfDay = dayMs - (localMs % dayMs);
      atMs += restOfDay > 4 * hourMs ? restOfDay - 3 * hourMs : restOfHour;
    } else if (!hours.values.has(local.getUTCHours())) atMs += restOfHour;
    else if (!minutes.values.has(local.getUTCMinutes())) atMs += minuteMs;
    else return atMs;
  }
  return undefined;
}

export interface DueStart {
  /** The latest due start, or undefined if none has been due since `sinceMs`. */
  readonly lastMs: number | undefined;
  /** The number of missed starts before `lastMs`. If there are 100 or more, it is 101. */
  readonly missed: number;
  readonly nextMs: number | undefined;
}

const manyMissed = 100;

export function dueStart(schedule: Schedule, zone: string, sinceMs: number, nowMs: number): DueStart {
  let lastMs: number | undefined;
  let nextMs = nextStart(schedule, zone, sinceMs);
  let count = 0;
  while (nextMs !== undefined && nextMs <= nowMs) {
    lastMs = nextMs;
    // After a long downtime, skip ahead instead of visiting every missed start.
    if (++count > manyMissed) {
      const nearMs = latestBefore(schedule, zone, nextMs, nowMs);
      if (nearMs > nextMs) lastMs = nearMs;
      return { lastMs, missed: count, nextMs: nextStart(schedule, zone, nowMs) };
    }
    nextMs = nextStart(schedule, zone, nextMs);
  }
  return { lastMs, missed: Math.max(0, count - 1), nextMs };
}

/** Returns the last start up to now, searching backwards in growing steps. */
function latestBefore(schedule: Schedule, zone: string, knownMs: number, nowMs: number): number {
  if ('everyMs' in schedule) return knownMs + Math.floor((nowMs - knownMs) / schedule.everyMs) * schedule.everyMs;
  for (let backMs = minuteMs; ; backMs *= 4) {
    const fromMs = Math.max(knownMs, nowMs - backMs);
    let lastMs = nextStart(schedule, zone, fromMs);
    if (lastMs === undefined || lastMs > nowMs) {
      if (fromMs === knownMs) return knownMs;
      continue;
    }
    for (let next = nextStart(schedule, zone, lastMs); next !== undefined && next <= nowMs; ) {
      lastMs = next;
      next = nextStart(schedule, zone, next);
    }
    return lastMs;
  }
}
