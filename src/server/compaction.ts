/**
 * Forgets old revisions. By age: every interval, what was the current revision one interval ago becomes the oldest that can be read, so a list or
 * watch may go on from a revision for one to two intervals (etcd's and Kubernetes' default is 5 minutes). By memory: when history outgrows its
 * budget, its older part goes at once, down to half of the budget.
 *
 * Followers keep the same schedule without compacting, so a new leader goes on with it instead of starting a new interval.
 *
 * Clients of etcd's interface compact for themselves, as with etcd: where any of them keeps keys, age is no reason.
 *
 * What the current revision wrote stays, if space allows: a client that lists a store without writes watches from that revision, on any replica.
 */
import type { LeaderContext } from '../client/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { type KeyRange, prefixEnd, type Store, type StoreUsage } from '../store/types.ts';
import type { LeaderLoop } from './leader-loops.ts';

export const compactionIntervalMs = 5 * 60_000;
/** How often the size of history is looked at. */
export const historyCheckMs = 1_000;
/** What history may always take, and otherwise as a part of what the keys take as they are now; never more than that part of the quota. */
const minHistoryBytes = 64 * 1024 * 1024;
const historyPartOfLive = 0.5;
const historyPartOfQuota = 0.25;
/** What history may take of the quota while live data alone exceeds it. */
const historyPartWhenFull = 1 / 16;
/** Everything but the API server's. */
const clientRanges: readonly KeyRange[] = [
  { key: '', end: '/registry/' },
  { key: prefixEnd('/registry/'), end: '' },
];

/** Which revision has become old enough. It outlives a leadership. */
class AgeSchedule {
  readonly #store: Store;
  readonly #clock: Clock;
  #candidate: number;
  #intervalEndsMs: number;
  #due = 0;
  /** Stays true when their last key is gone: its history is theirs. */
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

  /** The revision to compact to, once per interval. */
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

/** For one leadership, with a schedule of its own. */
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
        logger.warn({ revision, error: String(error) }, 'compaction failed; it is tried again when it is due next');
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

/** Up to where history has to go now; undefined while it is within its budget. */
export function targetBySize(revision: number, compactedRevision: number, usage: StoreUsage): number | undefined {
  const { bytes, liveBytes, historyBytes, quotaBytes, alarm } = usage;
  if (historyBytes === 0 || revision <= compactedRevision) return undefined;
  const newest = Math.max(compactedRevision + 1, revision - 1);
  // Writes are refused, so everything goes if that can end it. Otherwise Leases are still renewed, and compacting every
  // second would expire the lists that find what to delete.
  const mayEndAlarm = bytes - historyBytes < quotaBytes;
  if (alarm) return mayEndAlarm || historyBytes > quotaBytes * historyPartWhenFull ? newest : undefined;
  const wanted = Math.max(minHistoryBytes, liveBytes * historyPartOfLive);
  const budget = Math.min(wanted, quotaBytes * historyPartOfQuota);
  if (historyBytes <= budget) return undefined;
  // As if every revision had left the same; where it did not, the next look corrects it.
  const kept = Math.floor(((revision - compactedRevision) * budget) / 2 / historyBytes);
  return Math.max(compactedRevision + 1, Math.min(newest, revision - kept));
}
