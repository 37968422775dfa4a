/**
 * Decides when a cluster whose majority has lost its data may continue automatically in a new epoch, from one member's
 * log. The decision is pure, and the simulator uses it too.
 *
 * The member with the most complete log proposes an epoch. Members without data adopt it and record it outside their
 * data directory. From then on they take part in no earlier epoch, even if their old disk returns. Once all of them
 * have adopted it, the old epoch can never form a majority again, and the proposer starts the new one. A member adopts
 * proposals from only one proposer, so two competing proposers cannot both be adopted by all of them.
 */
import { allMembers, quorumVote } from './core/quorum.ts';
import type { Configuration } from './core/types.ts';

/** The latest epoch that a member knows. */
export interface KnownEpoch {
  readonly epoch: number;
  /** The member that proposed the epoch. Absent once the epoch has started. */
  readonly proposer?: number;
}

export interface LogEnd {
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/** The state of another member. */
export type Holding =
  /** The member did not respond, and may have data. */
  | { readonly type: 'silent' }
  | { readonly type: 'blank'; readonly known: KnownEpoch }
  | { readonly type: 'data'; readonly epoch: number; readonly end: LogEnd };

export type EpochPlan =
  /**
   * Wait for the members in `ids`: to respond (`silent`), to elect a leader (`quorum`), or to propose because their log
   * is more complete (`behind`).
   */
  | { readonly type: 'wait'; readonly why: 'silent' | 'quorum' | 'behind'; readonly ids: readonly number[] }
  /** Member `id` is already in a later epoch. */
  | { readonly type: 'follow'; readonly id: number; readonly epoch: number }
  /**
   * All others have responded, and this member has the most complete log. It must propose an epoch to `ids`, the
   * members without data that have not adopted it yet.
   */
  | { readonly type: 'propose'; readonly ids: readonly number[] }
  | { readonly type: 'begin'; readonly epoch: number };

export interface DataHolder {
  readonly id: number;
  readonly epoch: number;
  readonly end: LogEnd;
  /** The epoch that this member has proposed, if any. */
  readonly proposed?: number | undefined;
}

/**
 * `self` has data but no leader, and `configuration` is the newest in its log. Members missing from `others` count as
 * silent.
 */
export function planNextEpoch(
  self: DataHolder,
  configuration: Configuration,
  others: ReadonlyMap<number, Holding>,
): EpochPlan {
  const ids = allMembers(configuration).filter((id) => id !== self.id);
  const all = ids.map((id) => ({ id, ...(others.get(id) ?? ({ type: 'silent' } as const)) }));
  const withData = all.filter((one) => one.type === 'data');
  const ahead = withData.toSorted((one, other) => other.epoch - one.epoch)[0];
  if (ahead && ahead.epoch > self.epoch) return { type: 'follow', id: ahead.id, epoch: ahead.epoch };
  const silent = all.filter(({ type }) => type === 'silent');
  if (silent.length > 0) return { type: 'wait', why: 'silent', ids: idsOf(silent) };
  const hasData = (id: number) => id === self.id || withData.some((one) => one.id === id);
  if (quorumVote(configuration, hasData) === 'won') return { type: 'wait', why: 'quorum', ids: idsOf(withData) };
  const better = withData.filter((one) => isBetter(one, self));
  if (better.length > 0) return { type: 'wait', why: 'behind', ids: idsOf(better) };
  const follows = ({ epoch, proposer }: KnownEpoch) => epoch === self.proposed && proposer === self.id;
  const open = all.filter((one) => one.type === 'blank' && !follows(one.known));
  if (self.proposed === undefined || open.length > 0) return { type: 'propose', ids: idsOf(open) };
  return { type: 'begin', epoch: self.proposed };
}

/**
 * Returns the epoch that a member without data adopts after hearing `heard` from a peer, or undefined to keep `known`.
 */
export function adoptEpoch(known: KnownEpoch, heard: KnownEpoch): KnownEpoch | undefined {
  if (heard.proposer === undefined) {
    const isNews = heard.epoch > known.epoch || (heard.epoch === known.epoch && known.proposer !== undefined);
    return isNews ? { epoch: heard.epoch } : undefined;
  }
  const free = known.proposer === undefined || known.proposer === heard.proposer;
  return free && heard.epoch > known.epoch ? heard : undefined;
}

type Ranked = Pick<DataHolder, 'id' | 'end'>;

/** Whether `one` has the more up-to-date log, or an equal log and the lower ID. */
function isBetter(one: Ranked, other: Ranked): boolean {
  const { lastTerm, lastIndex } = one.end;
  return (lastTerm - other.end.lastTerm || lastIndex - other.end.lastIndex || other.id - one.id) > 0;
}

const idsOf = (members: readonly { readonly id: number }[]) => members.map(({ id }) => id);
