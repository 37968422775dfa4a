/** Caches the latest result, because many calls happen within the same second. */
let last = { second: Number.NaN, text: '' };

/** Formats a time as Kubernetes does: RFC 3339 in UTC, with whole seconds. */
export function timestampOf(nowMs: number): string {
  const second = Math.floor(nowMs / 1_000);
  if (second !== last.second) last = { second, text: `${new Date(nowMs).toISOString().slice(0, 19)}Z` };
  return last.text;
}
