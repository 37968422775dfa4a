/** Exponential backoff. Pure: callers add jitter from their own source of randomness. */

/** Keeps a delay finite however many attempts have failed. */
const maxDoublings = 30;

/** Returns the delay after the attempt with this number, counted from 0: `baseMs`, doubling up to `maxMs`. */
export function backoffMs(attempt: number, baseMs: number, maxMs = Number.POSITIVE_INFINITY): number {
  return Math.min(maxMs, baseMs * 2 ** Math.min(attempt, maxDoublings));
}

/** Returns the delay that follows `previousMs`, for callers that keep the delay instead of a count of attempts. */
export function nextBackoffMs(previousMs: number, maxMs: number, factor = 2): number {
  return Math.min(maxMs, previousMs * factor);
}
