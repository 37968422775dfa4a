/** Decides which snapshots maintenance removes, and which vanished backups count as lost. Pure. */
import type { Retention } from '../../api/volume-backups/types.ts';
import { isFromFuture } from '../../lib/clock.ts';
import type { Catalog, Orphan, StoredVolume } from './catalog.ts';
import { isEarlierEpoch } from './ownership.ts';
import { fullerBackup } from './restore-plan.ts';

const dayMs = 86_400_000;

type Dated = Pick<StoredVolume, 'id' | 'uid' | 'takenMs'>;

/**
 * The period by which each retention rule groups backups, in UTC. Weeks begin on Monday, and day 0 of Unix time was a
 * Thursday.
 */
const periods: Readonly<Record<keyof Retention, (backup: Dated) => unknown>> = {
  last: ({ id }) => id,
  daily: ({ takenMs }) => Math.floor(takenMs / dayMs),
  weekly: ({ takenMs }) => Math.floor((takenMs / dayMs + 3) / 7),
  monthly: ({ takenMs }) => new Date(takenMs).toISOString().slice(0, 7),
};

/**
 * Returns the expired backups. `stored` is newest first. Claims are identified by UID, so an empty claim that reuses a
 * deleted claim's name never displaces its backups. Backups dated in the future are kept and not counted, because the
 * local clock may be wrong.
 */
export function expiredBackups<T extends Dated = StoredVolume>(
  stored: readonly T[],
  keep: Retention,
  nowMs: number,
): T[] {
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
  /** The identity of the cluster that runs the maintenance. Backups expire only if it owns the repository. */
  readonly cluster: string;
  /** If absent, no backup expires. */
  readonly keep?: Retention | undefined;
  /** The UIDs of claims whose backups all stay, because their backups or trial restores are failing. */
  readonly spared: readonly string[];
}

/** The IDs of the snapshots to remove. */
export interface Expiry {
  readonly completions: readonly string[];
  readonly data: readonly string[];
  readonly failures: readonly string[];
}

/**
 * Returns the IDs in removal order. Completion records are removed first, because a record without data counts as
 * damage. Data left by an interruption expires later.
 */
export function removalSteps({ completions, data, failures }: Expiry): (readonly string[])[] {
  return [completions, data, failures];
}

const byClaim = <T extends Dated>(all: readonly T[]) => Map.groupBy(all, (one) => one.uid);
const isLive = ({ record }: Pick<StoredVolume, 'record'>) => record?.consistency === 'live';

/** Returns the snapshots that maintenance removes. Only backups with a completion record cause others to expire. */
export function planExpiry(catalog: Catalog, { cluster, keep, spared }: ExpiryRules): Expiry {
  const [backups, unrecorded, isSpared] = [byClaim(catalog.backups), byClaim(catalog.unrecorded), new Set(spared)];
  const expired = [...backups].flatMap(([uid, series]) => {
    // The claims of other clusters keep their backups, also after a take-over.
    if (!keep || isSpared.has(uid) || series[0]?.record?.cluster !== cluster) return [];
    const complete = series.filter(({ record }) => record);
    const own = complete.filter(({ record }) => record!.cluster === cluster);
    const kept = keptOf(own, keep);
    if (catalog.owner?.isInherited) return own.filter((one) => !kept.has(one));
    // Backups of other clusters displace neither this cluster's backups nor those of its earlier epochs.
    const line = complete.filter(
      ({ record }) => record!.cluster === cluster || isEarlierEpoch(record!.cluster, cluster),
    );
    for (const one of [...keptOf(line, keep), ...keptOf(complete, keep)]) kept.add(one);
    const doubtful = [...series.filter(({ record }) => !record), ...(unrecorded.get(uid) ?? [])];
    // An unverified backup was also taken from a snapshot, so it counts as not live.
    const newestWhole = series.find((one) => !isLive(one));
    const laterThan = (one: Dated) => complete.filter(({ takenMs }) => takenMs > one.takenMs);
    return [
      ...complete.filter((one) => !kept.has(one)),
      // Data that may be incomplete expires only if the later complete backups would also displace a complete backup of
      // its date.
      ...doubtful.filter((one) => one !== newestWhole && expiresAfter(laterThan(one), one, keep)),
    ];
  });
  // Failed attempts are removed, except the newest one of a claim that has no backup: incomplete data is better than
  // none.
  const failed = [...byClaim(catalog.failed)].flatMap(([uid, series]) => series.slice(backups.has(uid) ? 0 : 1));
  const lost = new Set(lostBackups(catalog, keep));
  return {
    completions: [
      ...expired.flatMap(({ id, record }) => record?.id ?? catalog.voidRecords.get(id) ?? []),
      ...catalog.orphans.filter((one) => !lost.has(one)).map(({ record }) => record.id),
    ],
    data: [...expired, ...failed].map(({ id }) => id),
    failures: [...failed.map(({ failureId }) => failureId), ...catalog.spentFailures],
  };
}

/**
 * Returns the backups whose data has vanished although the retention keeps them, newest first. Other orphans are
 * expected: a version that predates records expires data and leaves the records behind.
 */
export function lostBackups({ orphans, backups }: Catalog, keep: Retention | undefined): Orphan[] {
  const series = byClaim(backups);
  return orphans.filter((orphan) => {
    const { uid, takenMs, dataId: id, record: own } = orphan;
    const later = (series.get(uid) ?? []).filter((one) =>
      one.record ? one.record.counter > own.counter : one.takenMs > takenMs,
    );
    const isNewestWhole = !isLive(orphan) && later.every(isLive);
    const isFuller =
      later[0] !== undefined && withFuller([...later, { ...later[0], id, record: own }]).some((one) => one.id === id);
    return !keep || isNewestWhole || isFuller || !expiresAfter(later, { id, uid, takenMs }, keep);
  });
}

/**
 * Returns the backups to keep. A `live` backup may be inconsistent or hold one directory, so the newest backup of
 * another kind is kept too. It may also show an emptied volume, so the newest backup with far more data is kept as
 * well.
 */
function keptOf(series: readonly StoredVolume[], keep: Retention): Set<StoredVolume> {
  const expired = new Set(expiredInOrder(series, keep));
  for (const one of withFuller(series)) expired.delete(one);
  const newestWhole = series.find((one) => !isLive(one));
  return new Set(series.filter((one) => one === newestWhole || !expired.has(one)));
}

/**
 * Returns the newest backup and, repeatedly while the last one found is `live`, the newest backup with far more data
 * than that one.
 */
function withFuller(series: readonly StoredVolume[]): StoredVolume[] {
  const chain: StoredVolume[] = [];
  for (let one = series[0]; one; one = isLive(one) ? fullerBackup(one, series) : undefined) chain.push(one);
  return chain;
}

/**
 * Applies the retention to `series` in the given order, without protecting backups dated in the future. A backup with a
 * wrong date counts once in each rule and expires like any other.
 */
function expiredInOrder<T extends Dated>(series: readonly T[], keep: Retention): T[] {
  return expiredBackups(series, keep, Number.POSITIVE_INFINITY);
}

function expiresAfter(later: readonly Dated[], one: Dated, keep: Retention): boolean {
  return expiredInOrder([...later, one], keep).includes(one);
}
