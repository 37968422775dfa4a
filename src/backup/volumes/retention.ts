/** Which backups have expired. Pure. */
import type { Retention } from '../../api/volume-backups/types.ts';
import { isFromFuture } from '../../lib/clock.ts';
import type { Catalog, StoredVolume } from './catalog.ts';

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

export interface ExpiryRules {
  /** The identity of the repository's owner. */
  readonly cluster: string;
  /** Absent: no backup expires. */
  readonly keep?: Retention | undefined;
  /** The UIDs of claims whose backups all stay, because their backups or trial restores are failing. */
  readonly spared: readonly string[];
}

export interface Expiry {
  /** Snapshot IDs. The data goes first, so that an interruption never leaves data without its record. */
  readonly data: readonly string[];
  readonly records: readonly string[];
}

/** What maintenance removes. Only backups with a completion record make others expire. */
export function planExpiry(catalog: Catalog, { cluster, keep, spared }: ExpiryRules): Expiry {
  const byClaim = <T extends StoredVolume>(all: readonly T[]) => Map.groupBy(all, (one) => one.uid);
  const [backups, unrecorded, isSpared] = [byClaim(catalog.backups), byClaim(catalog.unrecorded), new Set(spared)];
  const expired = [...backups].flatMap(([uid, series]) => {
    // The claims of other clusters keep their backups, also after a take-over.
    if (!keep || isSpared.has(uid) || series[0]?.record?.cluster !== cluster) return [];
    const complete = series.filter(({ record }) => record);
    const doubtful = [...series.filter(({ record }) => !record), ...(unrecorded.get(uid) ?? [])];
    return [...expiredInOrder(complete, keep), ...expiredDoubtful(doubtful, complete, keep)];
  });
  // Incomplete data is better than none, so a claim without any backup keeps its newest.
  const failed = [...byClaim(catalog.failed)].flatMap(([uid, series]) => series.slice(backups.has(uid) ? 0 : 1));
  return {
    data: [...expired, ...failed].map(({ id }) => id),
    records: [...expired.flatMap(({ record }) => record?.id ?? []), ...failed.map(({ failureId }) => failureId)],
  };
}

/** The order is trusted, so a backup with a wrong date takes one place in each rule and expires like any other. */
function expiredInOrder(series: readonly StoredVolume[], keep: Retention): StoredVolume[] {
  return expiredBackups(series, keep, Number.POSITIVE_INFINITY);
}

/** Data that may be incomplete expires only if later complete backups would expire it even if it were complete. */
function expiredDoubtful(doubtful: readonly StoredVolume[], complete: readonly StoredVolume[], keep: Retention) {
  return doubtful.filter((one) => {
    const later = complete.filter(({ takenMs }) => takenMs > one.takenMs);
    return expiredInOrder([...later, one], keep).includes(one);
  });
}
