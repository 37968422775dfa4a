/**
 * Parses the `Retry-After` header (RFC 9110, 10.2.3), seconds or a date, into a delay in milliseconds of at most one
 * hour. Pure.
 */
const longestMs = 60 * 60_000;

export function retryAfterMs(header: string | undefined, nowMs: number): number | undefined {
  if (header === undefined) return undefined;
  const ms = /^\s*\d+\s*$/.test(header) ? Number(header) * 1000 : Date.parse(header) - nowMs;
  return Number.isNaN(ms) ? undefined : Math.min(Math.max(ms, 0), longestMs);
}
