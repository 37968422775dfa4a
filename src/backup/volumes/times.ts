/** Time arithmetic of the backup and maintenance plans. Pure. */

import { backoffMs } from '../../lib/async/backoff.ts';
import { isFromFuture } from '../../lib/clock.ts';

export const hourMs = 3_600_000;
/** An attempt at a backup can pause the volume's writers, so retries back off. */
const firstRetryMs = 60_000;
const lastRetryMs = hourMs;

export const retryMs = (failures = 1): number => backoffMs(failures - 1, firstRetryMs, lastRetryMs);

/** Parses a time into Unix milliseconds. Returns 0 if it is missing, or was recorded under a clock that ran ahead. */
export function pastMs(time: string | undefined, nowMs: number): number {
  const ms = Date.parse(time ?? '') || 0;
  return isFromFuture(ms, nowMs) ? 0 : ms;
}
