/** Which backups have expired. Pure. */
import type { Retention } from '../../api/volume-backups/types.ts';
import { isFromFuture } from '../../lib/clock.ts';
import type { StoredVolume } from './catalog.ts';

const dayMs = 86_400_000;

/** In UTC. Weeks begin on Monday, and day 0 was a Thursday. */
const periods: Readonly<Record<keyof Retention, (backup: StoredVolume) => unknown>> = {
  last: ({ id }) => id,
  daily: ({ takenMs }) => Math.floor(takenMs / dayMs),
  weekly: ({ takenMs }) => Math.floor((takenMs / dayMs + 3) / 7),
  monthly: ({ takenMs }) => new Date(takenMs).toISOString().slice(0, 7),
};

/**
 * `stored` is newest first. Claims are told apart by UID, so an empty claim that took the name of a deleted one never
 * pushes out its backups. Backups dated in the future stay and do not count, because this clock may be the wrong one.
 */
export function expiredBackups(stored: readonly StoredVolume[], keep: Retention, nowMs: number): StoredVolume[] {
  const past = stored.filter(({ takenMs }) => !isFromFuture(takenMs, nowMs));
  return [...Map.groupBy(past, ({ uid }) => uid).values()].flatMap((series) => {
    const kept = new Set([series[0]]);
    for (const [rule, periodOf] of Object.entries(periods)) {
      const groups = [...Map.groupBy(series, periodOf).values()];
      for (const [newest] of groups.slice(0, keep[rule as keyof Retention] ?? 0)) kept.add(newest);
    }
    return series.filter((backup) => !kept.has(backup));
  });
}
