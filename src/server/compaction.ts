/**
 * Compacts old revisions, by age and by size.
 *
 * By age: each interval compacts to the revision that was current one interval ago, so a list or watch can resume from
 * a revision for one to two intervals (the default of etcd and Kubernetes is 5 minutes). Followers keep the same
 * schedule without compacting, so a new leader continues it. Age-based compaction is off if etcd clients store keys,
 * because they compact for themselves, as with etcd.
 *
 * By size: when history exceeds its budget, it is immediately compacted to half of the budget.
 *
 * The changes of the current revision are kept if space allows, so that a client that lists an idle store can watch
 * from that revision on any replica.
 */
import type { LeaderContext } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { type KeyRange, prefixEnd, type Store, type StoreUsage } from '../store/types.ts';
import type { LeaderLoop } from './leader-loops.ts';

export const compactionIntervalMs = 5 * 60_000;
/** The interval between checks of the history size. */
export const historyCheckMs = 1_000;
/** The history budget is the larger of this minimum and a share of the live data, capped at a share of the quota. */
const minHistoryBytes = 64 * 1024 * 1024;
const historyPartOfLive = 0.5;
const historyPartOfQuota = 0.25;
/** The share of the quota that history may use while live data alone exceeds the quota. */
const historyPartWhenFull = 1 / 16;
/** All keys outside the API server's `/registry/` prefix. */
const clientRanges: readonly KeyRange[] = [
  { key: '', end: '/registry/' },
  { key: prefixEnd('/registry/'), end: '' },
];

/** Tracks which revision is old enough to compact. The schedule persists across leader changes. */
class AgeSchedule {
  readonly #store: Store;
  readonly #clock: Clock;
  #candidate: number;
  #intervalEndsMs: number;
  #due = 0;
  /**
   * Whether etcd clients have stored keys. After their last key is deleted, it stays true until the master restarts,
   * because they may need the key's history.
   */
  #hasClients = false;

  constructor(store: Store, clock: Clock) {
    this.#store = store;
    this.#clock = clock;
    this.#candidate = store.revision;
    this.#intervalEndsMs = clock.monotonicMs() + compactionIntervalMs;
  }

  advance(): void {
    this.#hasClients ||= hasClientKeys(this.#store);
    if (this.#clock.monotonicMs() < this.#intervalEndsMs) return;
    this.#due = Math.min(this.#candidate, this.#store.revision - 1);
    this.#candidate = this.#store.revision;
    this.#intervalEndsMs = this.#clock.monotonicMs() + compactionIntervalMs;
  }

  /** Returns the revision to compact to, at most once per interval. */
  take(): number | undefined {
    const due = this.#due;
    this.#due = 0;
    return !this.#hasClients && due > this.#store.compactedRevision ? due : undefined;
  }
}

export function compactionLoop(store: Store, clock: Clock, logger: Logger): LeaderLoop {
  let ages: AgeSchedule | undefined;
  let stopFollowing = () => {};
  return {
    name: 'compaction',
    prepare(signal) {
      ages ??= new AgeSchedule(store, clock);
      const follow = () => {
        ages?.advance();
        stopFollowing = clock.setTimer(historyCheckMs, follow);
      };
      follow();
      signal.addEventListener('abort', () => stopFollowing(), { once: true });
    },
    start(context) {
      stopFollowing();
      ages ??= new AgeSchedule(store, clock);
      compactWhileLeading(context, ages, store, clock, logger);
    },
  };
}

/** Runs compaction for one term of leadership, with a new age schedule. */
export function startCompaction(context: LeaderContext, store: Store, clock: Clock, logger: Logger): void {
  compactWhileLeading(context, new AgeSchedule(store, clock), store, clock, logger);
}

function compactWhileLeading(
  context: LeaderContext,
  ages: AgeSchedule,
  store: Store,
  clock: Clock,
  logger: Logger,
): void {
  const { term: fenceTerm, signal } = context;
  let cancel = () => {};
  const compact = async (revision: number, why: string) => {
    try {
      await store.compact(revision, { fenceTerm, signal });
      logger.info({ revision, why }, 'compacted');
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ revision, error: String(error) }, 'compaction failed; it will be retried when it is next due');
    }
  };
  const tick = async () => {
    ages.advance();
    const aged = ages.take();
    if (aged !== undefined) await compact(aged, 'age');
    const target = targetBySize(store.revision, store.compactedRevision, store.usage());
    if (target !== undefined && !signal.aborted) await compact(target, 'size');
    if (!signal.aborted) schedule();
  };
  const schedule = () => {
    cancel = clock.setTimer(historyCheckMs, () => void tick());
  };
  schedule();
  signal.addEventListener('abort', () => cancel(), { once: true });
}

function hasClientKeys(store: Pick<Store, 'range'>): boolean {
  const options = { limit: 1, keysOnly: true, uncounted: true };
  return clientRanges.some((range) => store.range({ ...range, ...options }).items.length > 0);
}

/**
 * Returns the revision to compact to, or undefined if the size of the history calls for no compaction. During an alarm,
 * stricter rules replace the usual budget.
 */
export function targetBySize(revision: number, compactedRevision: number, usage: StoreUsage): number | undefined {
  const { bytes, liveBytes, historyBytes, quotaBytes, alarm } = usage;
  if (historyBytes === 0 || revision <= compactedRevision) return undefined;
  const newest = Math.max(compactedRevision + 1, revision - 1);
  // The no-space alarm blocks writes, so all history is compacted if that can clear the alarm. Otherwise some history
  // is kept: Leases are still renewed, and compacting every second would expire the lists that users need to find
  // objects to delete.
  const mayEndAlarm = bytes - historyBytes < quotaBytes;
  if (alarm) return mayEndAlarm || historyBytes > quotaBytes * historyPartWhenFull ? newest : undefined;
  const wanted = Math.max(minHistoryBytes, liveBytes * historyPartOfLive);
  const budget = Math.min(wanted, quotaBytes * historyPartOfQuota);
  if (historyBytes <= budget) return undefined;
  // Assumes that all revisions have the same size. The next check corrects any error.
  const kept = Math.floor(((revision - compactedRevision) * budget) / 2 / historyBytes);
  return Math.max(compactedRevision + 1, Math.min(newest, revision - kept));
}
