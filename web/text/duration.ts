/** Durations in the notation of kubectl's Age column: `12s`, `5m12s`, `3d4h`, `2y30d`. */

const unitsMs = { y: 365 * 86_400_000, d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 } as const;

/** Returns milliseconds, or undefined if the text is not a duration. */
export function parseDuration(text: string): number | undefined {
  if (!/^(\d+[ydhms])+$/.test(text)) return undefined;
  const parts = text.matchAll(/(\d+)([ydhms])/g);
  return [...parts].reduce((sum, [, count, unit]) => sum + Number(count) * unitsMs[unit as keyof typeof unitsMs], 0);
}

/**
 * Uses the largest unit that fits, and adds any remainder in the next unit if the count is below 10: `45s`, `5m12s`,
 * `3h20m`, `12h`, `2d4h`, `40d`.
 */
export function formatDuration(ms: number): string {
  const entries = Object.entries(unitsMs);
  const at = entries.findIndex(([, unitMs]) => ms >= unitMs);
  if (at < 0) return '0s';
  const [unit, unitMs] = entries[at]!;
  const count = Math.floor(ms / unitMs);
  const next = entries[at + 1];
  const rest = next && count < 10 ? Math.floor((ms % unitMs) / next[1]) : 0;
  return `${count}${unit}${rest > 0 ? `${rest}${next![0]}` : ''}`;
}
