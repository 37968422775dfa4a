/**
 * Records the leaders that this master has observed, for the dashboard's chart. The history is in memory only. Merging
 * the histories of all masters fills the gaps that restarts leave.
 */
import type { Clock } from '../lib/clock.ts';
import type { Proposer } from '../raft/types.ts';

/** One leader's period in office. A term has at most one leader. Times are Unix milliseconds. */
export interface Reign {
  readonly term: number;
  readonly leaderId: number;
  readonly fromMs: number;
  /** Undefined if the observing master has not seen this leadership end. */
  readonly untilMs?: number | undefined;
}

export interface History {
  /** The start of the recorded period. */
  readonly sinceMs: number;
  /** Ordered from oldest to newest. */
  readonly reigns: readonly Reign[];
}

/** The maximum number of entries. The oldest are dropped first. */
export const maxReigns = 200;

export class LeadershipHistory {
  readonly #clock: Pick<Clock, 'nowMs'>;
  readonly #raft: Pick<Proposer<unknown>, 'leadership'>;
  #sinceMs: number;
  readonly #reigns: Reign[] = [];

  constructor(raft: Pick<Proposer<unknown>, 'leadership' | 'onLeadership'>, clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
    this.#raft = raft;
    this.#sinceMs = clock.nowMs();
    raft.onLeadership(() => this.#look());
    this.#look();
  }

  read(): History {
    return { sinceMs: this.#sinceMs, reigns: [...this.#reigns] };
  }

  #look(): void {
    const { term, leaderId } = this.#raft.leadership();
    const last = this.#reigns.at(-1);
    const isSame = last !== undefined && last.term === term && last.leaderId === leaderId;
    if (isSame && last.untilMs === undefined) return;
    if (isSame) {
      // The same leader is back after a loss of contact, so its entry is reopened.
      const { untilMs: _, ...again } = last;
      this.#reigns[this.#reigns.length - 1] = again;
      return;
    }
    const nowMs = this.#clock.nowMs();
    if (last && last.untilMs === undefined) this.#reigns[this.#reigns.length - 1] = { ...last, untilMs: nowMs };
    if (leaderId === undefined) return;
    this.#reigns.push({ term, leaderId, fromMs: nowMs });
    if (this.#reigns.length <= maxReigns) return;
    this.#reigns.shift();
    this.#sinceMs = this.#reigns[0]!.fromMs;
  }
}

/**
 * Merges the histories of several masters. An entry starts when the first master saw that leader. It ends when the last
 * master lost contact with it or the next leader started, whichever came first. Pure.
 */
export function mergeHistories(histories: readonly History[]): History {
  const byTerm = new Map<number, Reign>();
  for (const reign of histories.flatMap(({ reigns }) => reigns)) {
    const known = byTerm.get(reign.term);
    byTerm.set(reign.term, known ? join(known, reign) : reign);
  }
  const all = [...byTerm.values()].sort((a, b) => a.term - b.term);
  const reigns = all.map((reign, index) => {
    const next = all[index + 1];
    return next ? { ...reign, untilMs: Math.min(reign.untilMs ?? next.fromMs, next.fromMs) } : reign;
  });
  return { sinceMs: Math.min(...histories.map(({ sinceMs }) => sinceMs)), reigns: reigns.slice(-maxReigns) };
}

function join(a: Reign, b: Reign): Reign {
  const { term, leaderId } = a;
  const fromMs = Math.min(a.fromMs, b.fromMs);
  if (a.untilMs === undefined || b.untilMs === undefined) return { term, leaderId, fromMs };
  return { term, leaderId, fromMs, untilMs: Math.max(a.untilMs, b.untilMs) };
}
