/**
 * A starting process cannot know whether its disk was rolled back, for example by restoring a machine snapshot. If so,
 * it may have forgotten a vote or an acknowledged entry, and could help to elect an unsafe leader. Before it takes part
 * in elections, it therefore learns from its peers which terms have had a leader and which entry is committed. It then
 * votes only for a candidate with a later term whose log holds that entry. Every legitimate winner meets both
 * conditions, so the check never blocks one.
 */

/** Facts that hold for the whole cluster, whichever member reports them. */
export interface Certainty {
  /** The newest term that is known to have had a leader. */
  readonly leaderTerm: number;
  /** The last entry that is known to be committed. */
  readonly index: number;
  readonly logTerm: number;
}

export interface Candidacy {
  readonly term: number;
  /** The index and term of the candidate's last entry. */
  readonly index: number;
  readonly logTerm: number;
}

export class Introduction {
  #ticksLeft: number;
  readonly #met = new Set<number>();
  #known: Certainty = { leaderTerm: 0, index: 0, logTerm: 0 };

  /** `ticks` is how long to wait for peers that do not respond; 0 disables the wait. */
  constructor(ticks: number) {
    this.#ticksLeft = ticks;
  }

  tick(): void {
    if (this.#ticksLeft > 0) this.#ticksLeft--;
  }

  /**
   * Records a peer's report. `certainty` is undefined if the peer's process is known not to be running, or if the peer
   * runs an older version that reports none.
   */
  meet(id: number, certainty?: Certainty): void {
    this.#met.add(id);
    if (!certainty) return;
    const { leaderTerm, index, logTerm } = this.#known;
    const isNews = certainty.logTerm > logTerm || (certainty.logTerm === logTerm && certainty.index > index);
    this.#known = {
      ...(isNews ? certainty : { index, logTerm }),
      leaderTerm: Math.max(leaderTerm, certainty.leaderTerm),
    };
  }

  /**
   * Whether every other voter has reported or is known to be down, or the wait has timed out. `voters` may include this
   * member.
   */
  isOver(voters: readonly number[], self: number): boolean {
    return this.#ticksLeft === 0 || voters.every((id) => id === self || this.#met.has(id));
  }

  /** Whether a vote for this candidate is consistent with the known facts. */
  admits({ term, index, logTerm }: Candidacy): boolean {
    const known = this.#known;
    if (term <= known.leaderTerm) return false;
    return logTerm > known.logTerm || (logTerm === known.logTerm && index >= known.index);
  }
}
