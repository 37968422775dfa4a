/** Formats durations as in kubectl's tables: at most two units, coarser for longer durations. */

const secondMs = 1000;
const minuteSeconds = 60;
const hourSeconds = 3600;
const daySeconds = 86_400;
const yearDays = 365;

/**
 * Formats a duration below 2 minutes in seconds, below 10 minutes in minutes and seconds, below 3 hours in minutes,
 * below 8 hours in hours and minutes, below 2 days in hours, below 8 days in days and hours, below 2 years in days,
 * below 8 years in years and days, and otherwise in years. The smaller unit is omitted if it is zero. A negative
 * duration of less than 2 s (clock skew) counts as zero.
 */
export function humanDuration(durationMs: number): string {
  const seconds = Math.trunc(durationMs / secondMs);
  if (seconds < -1) return '<invalid>';
  if (seconds < 0) return '0s';
  if (seconds < 2 * minuteSeconds) return `${seconds}s`;
  const minutes = Math.floor(seconds / minuteSeconds);
  if (minutes < 10) return pair(minutes, 'm', seconds % minuteSeconds, 's');
  if (minutes < 180) return `${minutes}m`;
  const hours = Math.floor(seconds / hourSeconds);
  if (hours < 8) return pair(hours, 'h', minutes % 60, 'm');
  if (hours < 48) return `${hours}h`;
  const days = Math.floor(seconds / daySeconds);
  if (days < 8) return pair(days, 'd', hours % 24, 'h');
  if (days < 2 * yearDays) return `${days}d`;
  const years = Math.floor(days / yearDays);
  if (days < 8 * yearDays) return pair(years, 'y', days % yearDays, 'd');
  return `${years}y`;
}

/**
 * Returns a function that formats the timestamp's age at a given time, or `<unknown>` if the timestamp is absent or
 * invalid.
 */
export function ageOf(timestamp: string | null | undefined): '<unknown>' | ((nowMs: number) => string) {
  const thenMs = timestamp ? Date.parse(timestamp) : Number.NaN;
  return Number.isNaN(thenMs) ? '<unknown>' : (nowMs) => humanDuration(nowMs - thenMs);
}

function pair(first: number, firstUnit: string, second: number, secondUnit: string): string {
  return second === 0 ? `${first}${firstUnit}` : `${first}${firstUnit}${second}${secondUnit}`;
}
