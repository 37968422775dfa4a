/** The last one: what happens together has the same. */
let last = { second: Number.NaN, text: '' };

/** As Kubernetes writes times: RFC 3339 in UTC, whole seconds. */
export function timestampOf(nowMs: number): string {
  const second = Math.floor(nowMs / 1_000);
  if (second !== last.second) last = { second, text: `${new Date(nowMs).toISOString().slice(0, 19)}Z` };
  return last.text;
}
