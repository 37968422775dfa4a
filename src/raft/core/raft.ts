/**
 * The consensus state machine (Ongaro's dissertation): elections with PreVote and leader stickiness (9.6), CheckQuorum
 * (6.2), pipelined replication (10.2.1), ReadIndex (6.4), leadership transfer (3.10), snapshots (5) and joint consensus
 * (4.3). It is pure: time enters through `tick`, messages through `step` and randomness through the given generator.
 * I/O is requested through `ready` and confirmed through `advance`.
 *
 * This file holds the public interface and the voter, candidate and follower roles. The leader role is in leader.ts.
 *
 * Invariants: a term has at most one leader; a leader only appends; only entries of the leader's own term are committed
 * by counting replicas; a vote or acknowledgement is sent only after it is on disk.
 */
import { assert } from '../../lib/assert.ts';
import type { Prng } from '../../lib/prng.ts';
import { planAutopilot } from './autopilot.ts';
import { memberOf } from './configuration.ts';
import { checkAppend, checkCommit } from './contradiction.ts';
import { DiskLatency } from './disk-latency.ts';
import { ElectionClock } from './election-clock.ts';
import { type Certainty, Introduction } from './introduction.ts';
import { type ChangeResult, Leader, type ProposeResult } from './leader.ts';
import type { LeaderHost, RaftLimits } from './leader-host.ts';
import { type LogReader, RaftLog } from './log.ts';
import { allMembers, isVoter, quorumVote, type VoteResult } from './quorum.ts';
import type { ReadState, Ready, ReadyWrite } from './ready.ts';
import { RoundTrips } from './round-trips.ts';
import {
  type Configuration,
  type HardState,
  type MembershipChange,
  type Message,
  messageOf,
  type OutgoingFields,
  type ProposedEntry,
  type Role,
} from './types.ts';

export type { ChangeResult, ProposeResult } from './leader.ts';

export interface RaftOptions extends Partial<RaftLimits> {
  readonly id: number;
  /** The initial configuration. It applies unless the log or its snapshot contains one. */
  readonly configuration: Configuration;
  /**
   * The lower and upper bounds of the election timeout, in ticks. A follower that heard from its leader within the
   * lower bound grants no vote, except in a leadership transfer. Both bounds grow on slow networks and overloaded
   * machines (election-clock.ts).
   */
  readonly electionTicks: readonly [number, number];
  readonly heartbeatTicks: number;
  readonly prng: Prng;
  readonly log: LogReader;
  readonly hardState: HardState;
  /** The index of the snapshot from which the state machine was restored. */
  readonly applied: number;
  /**
   * How long a starting member waits for its peers to report their state (introduction.ts) before it takes part in
   * elections. Default 0.
   */
  readonly introductionTicks?: number;
}

/**
 * The gap between the campaigns of members that see their leader exit at the same time. It covers a pre-vote, a vote
 * with its disk write, and a margin. Two network round trips are added to it.
 */
const candidacyTicks = 3;

/**
 * The interval at which a changed commit index gets a write of its own, unless it was written together with entries.
 */
const commitWriteTicks = 10;

/** Timeouts double after each consecutive failed election or stalled term, up to this many times. */
const maxDoublings = 4;

const defaultLimits: RaftLimits = {
  maxMessageBytes: 1 << 20,
  maxInflightMessages: 64,
  maxInflightBytes: 8 << 20,
  maxUncommittedBytes: 64 << 20,
  maxCommittedBytes: 4 << 20,
  maxPendingReads: 4096,
  lazyCommit: false,
  warmAfterTicks: 0,
  stallTicks: 200,
  maxDiskTicks: 500,
};

export interface PeerProgress {
  readonly id: number;
  readonly matchIndex: number;
  /** Whether the peer responded within an election timeout. */
  readonly active: boolean;
  readonly state: string;
  readonly caughtUp: boolean;
  readonly isStalled: boolean;
  readonly diskTicks: number;
  readonly roundTripTicks: number;
}

export class Raft {
  readonly id: number;
  readonly log: RaftLog;
  readonly disk: DiskLatency = new DiskLatency();
  role: Role = 'follower';
  term: number;
  vote: number;
  /** The current leader, or 0 if unknown. */
  leaderId = 0;
  /** While false, this member does not campaign, because its application or disk is stalled. */
  mayCampaign = true;
  /** While true, no committed entries are handed out, because the application is behind. */
  applyPaused = false;

  readonly #options: RaftOptions;
  readonly #limits: RaftLimits;
  readonly #roundTrips = new RoundTrips();
  readonly #preVotes = new Map<number, boolean>();
  /** The votes of this term. They survive the election timeout, because a vote from a slow disk is late but valid. */
  readonly #votes = new Map<number, boolean>();
  /**
   * The candidates for which this member has postponed its own campaign. It does so only once for each; otherwise a
   * candidate that receives no responses would block all other members.
   */
  readonly #yieldedTo = new Set<number>();
  /** The number of elections that this member has voted in since it last knew a leader. */
  #elections = 0;
  /** The number of consecutive terms in which this member stepped down because it could not commit. */
  #stalledTerms = 0;
  #abstainsUntilTick = 0;
  /** Whether the last heartbeat reported that replication to this member has stalled. */
  #isReportedStalled = false;
  #leader: Leader | undefined;
  #ticks = 0;
  readonly #clock: ElectionClock;
  readonly #introduction: Introduction;
  /** The newest term that this member knows to have had a leader. */
  #leaderTerm = 0;
  /** The last leader, if its process appears to have exited and no successor is known; otherwise 0. */
  #exitedLeader = 0;
  /** The members whose process was seen to exit. Any process that they run now started later than this member's. */
  readonly #restartedPeers = new Set<number>();
  /** Whether a peer has reported that this member was removed. A message from a leader clears it. */
  #removed = false;
  /** The term and last index of the last append that matched the log and was acknowledged. */
  #acknowledged = { term: 0, index: 0 };
  #messages: Message[] = [];
  #afterWrite: Message[] = [];
  #reads: ReadState[] = [];
  /** The hard state on disk. `#writing` holds the write in progress. */
  #durable: HardState;
  /** Whether the commit index must be written even if nothing else changed. */
  #commitDue = false;
  #writing: ReadyWrite | undefined;

  constructor(options: RaftOptions) {
    this.#options = options;
    this.#limits = { ...defaultLimits, ...options };
    this.id = options.id;
    this.term = options.hardState.term;
    this.vote = options.hardState.vote;
    this.#durable = options.hardState;
    this.#clock = new ElectionClock(options.electionTicks);
    this.#introduction = new Introduction(options.introductionTicks ?? 0);
    this.log = new RaftLog(options.log, options.hardState.commit, options.applied, options.configuration);
    this.#becomeFollower(this.term, 0);
  }

  // --- inputs ---

  /** Advances the logical clock by one tick. */
  tick(): void {
    this.#ticks++;
    if (this.#ticks % commitWriteTicks === 0) this.#commitDue = this.log.committed !== this.#durable.commit;
    this.#clock.tick(this.#roundTrip());
    this.#introduction.tick();
    this.disk.tick();
    if (this.#leader) this.#tickLeader(this.#leader);
    else if (this.leaderId === 0 && this.#isWritingVote()) this.#awaitElection();
    else if (this.#clock.expired && this.#promotable()) this.#campaign('pre-vote', false);
  }

  #tickLeader(leader: Leader): void {
    if (leader.committedInTerm) this.#stalledTerms = 0;
    if (!leader.tick()) this.#becomeFollower(this.term, 0);
    // The limit doubles with each stalled term, so that a large entry eventually crosses a very slow link.
    else if (leader.isStalled(2 ** this.#stalledTerms) && this.#hasOtherVoters()) {
      this.#stalledTerms = Math.min(this.#stalledTerms + 1, maxDoublings);
      // Sit out the next election: this member probably has the longest log and would win again.
      this.#abstainsUntilTick = this.#ticks + 2 * (this.#clock.range[1] + leader.slowestRoundTicks());
      this.#becomeFollower(this.term, 0);
    }
  }

  /** Only a leader accepts proposals. On a follower, the node loop forwards them. */
  propose(proposed: readonly ProposedEntry[]): ProposeResult {
    return this.#leader ? this.#leader.propose(proposed) : { ok: false, reason: 'not-leader' };
  }

  /**
   * Appends the resulting configuration and drives the change to completion (dissertation, chapter 4). `origin` and
   * `sequence` identify the proposal; both are 0 for a change that the leader initiates.
   */
  changeMembership(change: MembershipChange, origin = 0, sequence = 0): ChangeResult {
    return this.#leader ? this.#leader.changeMembership(change, origin, sequence) : { ok: false, reason: 'not-leader' };
  }

  /**
   * Returns the change that the autopilot wants now. Undefined if there is none, or if this member is not a leader that
   * has committed an entry of its term.
   */
  autopilotChange(stableTicks: number): MembershipChange | undefined {
    const leader = this.#leader;
    if (!leader?.committedInTerm) return undefined;
    const caughtUpTicks = (id: number) => leader.caughtUpTicks(id);
    return planAutopilot({ configuration: this.configuration, caughtUpTicks, stableTicks });
  }

  /**
   * Requests a read index, which arrives in `ready().reads` with `context`. Returns false if no leader is known.
   * Responses may be lost, so the caller must retry.
   */
  readIndex(context: number): boolean {
    if (this.#leader) this.#leader.read(this.id, context);
    else if (this.leaderId !== 0) this.#send({ type: 'read-index', to: this.leaderId, context });
    else return false;
    return true;
  }

  /**
   * Transfers leadership to `target`, or to the most advanced voter if `target` is 0. A follower forwards the request,
   * and returns false only if it knows no leader. A leader returns false if it has no suitable target (see
   * `Leader.beginTransfer`).
   */
  transferLeadership(target: number): boolean {
    if (this.#leader) return this.#leader.beginTransfer(target);
    if (this.leaderId === 0) return false;
    this.#send({ type: 'transfer-leader', to: this.leaderId, context: target });
    return true;
  }

  /** Reports the outcome of a snapshot transfer to `to`. */
  reportSnapshot(to: number, ok: boolean): void {
    this.#leader?.replicator.reportSnapshot(to, ok);
  }

  /** Reports that messages to `to` may have been lost. */
  reportUnreachable(to: number): void {
    this.#leader?.replicator.reportUnreachable(to);
  }

  /**
   * Reports that the process of `id` appears to have exited: its streams are closed and its port refuses connections. A
   * starting member stops waiting for that peer's report. If the peer was the leader, this member campaigns early. The
   * report may be wrong or stale, so the election is an ordinary one, in which a member that still hears the leader
   * grants no vote.
   *  The voters campaign in turn to avoid a split vote. A recently started member goes last, unless all other voters
   *  started even later.
   */
  reportGone(id: number): void {
    this.#introduction.meet(id);
    this.#restartedPeers.add(id);
    if (this.leaderId !== id || this.role !== 'follower') return;
    this.leaderId = 0;
    this.#exitedLeader = id;
    const isWarm = this.#ticks >= this.#limits.warmAfterTicks;
    if (!isWarm && this.#isOldest()) this.#clock.hurry(0);
    else this.#campaignInTurn(!isWarm);
  }

  /** The facts that this member reports to a starting peer (introduction.ts). */
  get certainty(): Certainty {
    const { committed } = this.log;
    return { leaderTerm: this.#leaderTerm, index: committed, logTerm: this.log.term(committed) ?? 0 };
  }

  /** Records that a peer is running, and the facts that it reports. Older versions report none. */
  meet(id: number, certainty: Certainty | undefined): void {
    this.#introduction.meet(id, certainty);
    this.#leader?.replicator.met(id);
    // Skip the terms that are known to have had a leader.
    if (certainty && certainty.leaderTerm > this.term) this.#becomeFollower(certainty.leaderTerm, 0);
  }

  #hasOtherVoters(): boolean {
    return quorumVote(this.configuration, (id) => id === this.id) !== 'won';
  }

  #votersLeft(): number[] {
    return allMembers(this.configuration).filter(
      (one) => one !== this.#exitedLeader && isVoter(this.configuration, one),
    );
  }

  #isOldest(): boolean {
    return this.#votersLeft().every((one) => one === this.id || this.#restartedPeers.has(one));
  }

  /**
   * Whether this member is waiting for its turn to succeed a dead leader, and no candidate can win without its vote.
   */
  #isNeededBySuccessor(): boolean {
    if (this.#exitedLeader === 0 || this.leaderId !== 0 || this.role !== 'follower') return false;
    return quorumVote(this.configuration, (id) => id !== this.#exitedLeader && id !== this.id) === 'lost';
  }

  /**
   * Schedules this member's campaign: the remaining voters take turns in ID order. With `last`, this member waits until
   * all of them have had a turn.
   */
  #campaignInTurn(last: boolean): void {
    const others = this.#votersLeft();
    const place = others.toSorted((a, b) => a - b).indexOf(this.id);
    const turn = last ? others.length + place : place;
    if (place >= 0) this.#clock.hurry(turn * (candidacyTicks + 2 * this.#roundTrips.told));
  }

  /**
   * Handles a peer's report that the committed configuration at `configurationIndex` excludes this member, which then
   * stops campaigning. Returns false if the local configuration is empty or at least as new.
   */
  reportRemoved(configurationIndex: number): boolean {
    const { index, configuration } = this.log.configurations.current;
    if (configuration.members.length === 0 || index >= configurationIndex) return false;
    this.#removed = true;
    return true;
  }

  /** Handles a peer's message. Messages may be delayed, duplicated, reordered or lost. */
  step(received: Message): void {
    if (received.from === this.#exitedLeader) this.#exitedLeader = 0;
    if (received.term === 0) this.#stepTermless(received);
    else if (received.term > this.term) this.#stepHigherTerm(received);
    else if (received.term < this.term) this.#stepLowerTerm(received);
    else this.#stepSameTerm(received);
  }

  // --- outputs ---

  hasReady(): boolean {
    return (
      this.#messages.length > 0 ||
      this.#reads.length > 0 ||
      (this.#leader !== undefined && (this.#leader.wantsFlush || this.#leader.removed)) ||
      (!this.applyPaused && this.log.hasCommittedToHandOut()) ||
      (!this.#writing && (this.#afterWrite.length > 0 || this.log.unstable.hasUnwritten() || this.#hardStateChanged()))
    );
  }

  /** See ready.ts for the contract. */
  ready(): Ready {
    const write = this.#writing ? undefined : this.#takeWrite();
    this.#leader?.flush();
    if (this.#leader?.removed) this.#handOver(this.#leader);
    const messages = this.#messages;
    const reads = this.#reads;
    this.#messages = [];
    this.#reads = [];
    const committed = this.applyPaused ? [] : this.log.takeCommitted(this.#limits.maxCommittedBytes);
    return { messages, committed, reads, write };
  }

  /** Confirms that the last `ready().write` is on disk. */
  advance(): void {
    const written = this.#writing;
    assert(written, 'advance() was called with no write in progress');
    this.#writing = undefined;
    if (written.mustSync) this.disk.end();
    if (written.hardState) this.#durable = written.hardState;
    if (written.snapshot) this.log.unstable.stableSnapshotTo(written.snapshot.index);
    const last = written.entries.at(-1);
    if (last) this.log.unstable.stableTo(last.index, last.term);
    if (this.#leader) this.#leader.acknowledgeOwn(this.log.unstable.offset - 1);
    else if (this.role === 'candidate' && this.#durable.term === this.term && this.#durable.vote === this.id)
      this.#countVote(this.id, true);
  }

  /** The configuration in effect: the newest in the log, committed or not (dissertation, 4.1). */
  get configuration(): Configuration {
    return this.log.configurations.current.configuration;
  }

  /** The current lower and upper bounds of the election timeout, in ticks. */
  get electionTicks(): readonly [number, number] {
    return this.#clock.range;
  }

  get removed(): boolean {
    return this.#removed || (this.configuration.members.length > 0 && !memberOf(this.configuration, this.id));
  }

  /**
   * On a leader, whether commits have stalled. On a follower, whether the leader reports that replication to it has
   * stalled.
   */
  get isStalled(): boolean {
    return this.#leader?.isStalled() ?? this.#isReportedStalled;
  }

  get transferring(): boolean {
    return this.#leader?.transferring ?? false;
  }

  /** Whether this member leads and has committed an entry of its term, which makes its commit index current. */
  get committedInTerm(): boolean {
    return this.#leader?.committedInTerm ?? false;
  }

  /** Leader only: the lowest index that an active follower still needs, or Infinity if there is no such follower. */
  get neededIndex(): number {
    return this.#leader?.replicator.neededIndex() ?? Number.POSITIVE_INFINITY;
  }

  /** Leader only: records that a caller on member `id` waits for `index` to commit. Relevant with `lazyCommit`. */
  expectCommit(id: number, index: number): void {
    this.#leader?.replicator.expect(id, index);
  }

  /**
   * Leader only: whether some follower in the `replicate` state was sent entries up to `index` but not yet their commit
   * index.
   */
  isCommitUntold(index: number): boolean {
    return this.#leader?.replicator.isCommitUntold(index) ?? false;
  }

  /** Leader only: sends the commit index up to `index` without waiting for further entries. */
  tellCommit(index: number): void {
    this.#leader?.replicator.tellCommit(index);
  }

  /** Leader only: returns a caught-up voter that could take over at once, or 0. */
  successor(): number {
    return this.#leader?.successor() ?? 0;
  }

  /** Leader only: returns the replication progress of the other members. */
  peers(): PeerProgress[] {
    const leader = this.#leader;
    if (!leader) return [];
    return [...leader.replicator.others].map(([id, progress]) => ({
      id,
      matchIndex: progress.match,
      active: leader.replicator.isActive(id),
      state: progress.state,
      isStalled: leader.replicator.isStalled(progress),
      diskTicks: progress.diskTicks,
      roundTripTicks: this.#roundTrips.of(id) ?? 0,
      caughtUp: leader.caughtUpTicks(id) !== undefined,
    }));
  }

  // --- roles ---

  #reset(term: number): void {
    if (term !== this.term) {
      assert(term > this.term, 'the term decreased', { from: this.term, to: term });
      this.term = term;
      this.vote = 0;
      this.#votes.clear();
      this.#yieldedTo.clear();
    }
    this.leaderId = 0;
    this.#leader = undefined;
    this.#clock.redraw(this.#options.prng.float());
    this.#preVotes.clear();
    this.#isReportedStalled = false;
  }

  #becomeFollower(term: number, leaderId: number): void {
    this.#reset(term);
    this.role = 'follower';
    this.leaderId = leaderId;
  }

  #becomeLeader(): void {
    this.#reset(this.term);
    this.role = 'leader';
    this.#endElection();
    this.leaderId = this.id;
    this.#leader = new Leader(this.#leaderHost(), this.term, this.#options.heartbeatTicks);
  }

  /** Records that this term has a leader, and resets the election state. */
  #endElection(): void {
    this.#leaderTerm = this.term;
    this.#elections = 0;
    if (this.#votes.size > 0) this.#votes.clear();
    if (this.#yieldedTo.size > 0) this.#yieldedTo.clear();
  }

  #leaderHost(): LeaderHost {
    return {
      id: this.id,
      log: this.log,
      limits: this.#limits,
      roundTrips: this.#roundTrips,
      now: () => this.#ticks,
      electionTicks: () => this.#clock.range,
      diskTicks: () => this.disk.expected,
      random: () => this.#options.prng.float(),
      send: (fields) => this.#send(fields),
      answerRead: (to, context, index) => {
        if (to === this.id) this.#reads.push({ context, index });
        else {
          this.#send({ type: 'read-index-response', to, context, index });
          this.expectCommit(to, index);
        }
      },
    };
  }

  /**
   * Steps down after this leader was removed from the cluster. If a voter can take over, the leader first tells it to
   * campaign, so that the others need not wait for a timeout.
   */
  #handOver(leader: Leader): void {
    const successor = leader.mostAdvancedVoter();
    if (successor !== 0) leader.sendTimeoutNow(successor);
    this.#becomeFollower(this.term, 0);
  }

  // --- elections (dissertation, 3.4 and 9.6) ---

  /**
   * Returns the round-trip time that the election timeout adapts to. A follower that knows its leader uses the value
   * that the leader reports. Other members use their own measurements where they have any.
   */
  #roundTrip(): number {
    const follows = this.leaderId !== 0 && !this.#leader;
    return follows ? this.#roundTrips.told : this.#roundTrips.toQuorum(this.configuration, this.id);
  }

  #promotable(): boolean {
    const own = { term: this.term + 1, index: this.log.lastIndex(), logTerm: this.log.lastTerm() };
    return (
      this.mayCampaign &&
      this.#ticks >= this.#abstainsUntilTick &&
      !this.#removed &&
      this.#mayBeNeeded() &&
      !this.log.unstable.snapshot &&
      this.#isIntroduced() &&
      this.#introduction.admits(own)
    );
  }

  #isIntroduced(): boolean {
    const { incoming, outgoing } = this.configuration;
    return this.#introduction.isOver(incoming, this.id) && this.#introduction.isOver(outgoing, this.id);
  }

  /**
   * Whether this member is a voter, or is being removed by an entry not yet known to be committed. In that case its log
   * may be the only one that can win an election and complete the change (dissertation, 4.2.2).
   */
  #mayBeNeeded(): boolean {
    const { configurations, committed } = this.log;
    return (
      isVoter(this.configuration, this.id) ||
      (configurations.current.index > committed && isVoter(configurations.at(committed).configuration, this.id))
    );
  }

  #campaign(kind: 'pre-vote' | 'vote', force: boolean): void {
    if (kind === 'pre-vote') {
      // A pre-vote does not increment the term, so a member that cannot win does not disrupt the cluster.
      this.#reset(this.term);
      this.role = 'pre-candidate';
    } else {
      this.#reset(this.term + 1);
      this.role = 'candidate';
      this.vote = this.id;
      this.#elections++;
      this.#awaitElection();
    }
    const fields = { term: this.role === 'candidate' ? this.term : this.term + 1, force, context: this.#ticks };
    for (const to of allMembers(this.configuration)) {
      if (to === this.id || !isVoter(this.configuration, to)) continue;
      const [index, logTerm] = [this.log.lastIndex(), this.log.lastTerm()];
      // A pre-vote promises nothing, so it is sent at once. A slow disk would delay it into the next candidate's turn.
      if (kind === 'pre-vote') this.#send({ type: kind, to, index, logTerm, ...fields });
      else this.#sendAfterWrite({ type: kind, to, index, logTerm, ...fields });
    }
    // The member's own pre-vote counts at once. Its own vote counts in advance(), once it is on disk.
    if (kind === 'pre-vote') this.#countPreVote(this.id, true);
  }

  #isWritingVote(): boolean {
    return this.vote !== 0 && !this.#isTermDurable();
  }

  #isTermDurable(): boolean {
    return this.#durable.term === this.term && this.#durable.vote === this.vote;
  }

  /**
   * Estimates how long a peer with a similar disk needs to store a vote: it finishes its write in progress, then writes
   * the vote.
   */
  #voteTicks(): number {
    return 2 * Math.min(this.disk.expected, this.#limits.maxDiskTicks);
  }

  /**
   * Postpones the timeout to allow for the current election's writes, and backs off exponentially after failed
   * elections.
   */
  #awaitElection(): void {
    const failed = Math.min(Math.max(0, this.#elections - 1), maxDoublings);
    this.#clock.postpone(this.#voteTicks() + (2 ** failed - 1) * this.#options.electionTicks[0]);
  }

  #countPreVote(from: number, granted: boolean): void {
    const result = this.#tally(this.#preVotes, from, granted);
    if (result === 'won') this.#campaign('vote', false);
    else if (result === 'lost') this.#concede();
  }

  #countVote(from: number, granted: boolean): void {
    const result = this.#tally(this.#votes, from, granted);
    if (result === 'won') this.#becomeLeader();
    else if (result === 'lost' && this.role === 'candidate') this.#concede();
  }

  #tally(votes: Map<number, boolean>, from: number, granted: boolean): VoteResult {
    if (!votes.has(from)) votes.set(from, granted);
    // The dead leader counts as a rejection, so two simultaneous candidates know at once that neither has won.
    return quorumVote(this.configuration, (id) => (id === this.#exitedLeader ? false : votes.get(id)));
  }

  #concede(): void {
    this.#becomeFollower(this.term, 0);
    if (this.#exitedLeader !== 0) this.#campaignInTurn(true);
  }

  /**
   * Postpones this member's own campaign after it granted a pre-vote, because a split vote costs two synced writes and
   * a timeout. If two pre-candidates have equal logs, the lower ID continues.
   */
  #yieldTo({ from, index, logTerm }: Message): void {
    this.#clock.relax();
    if (this.#leader || this.#yieldedTo.has(from)) return;
    if (this.role === 'pre-candidate') {
      if (from > this.id && index === this.log.lastIndex() && logTerm === this.log.lastTerm()) return;
      this.#becomeFollower(this.term, 0);
    }
    this.#yieldedTo.add(from);
    this.#awaitElection();
  }

  #stepVoteRequest(received: Message): void {
    // Drops the request while this member still waits for its peers' reports after a start. The candidate will retry.
    if (!this.#isIntroduced()) return;
    const { from, type, context } = received;
    const preVote = type === 'pre-vote';
    const free =
      this.vote === from || (this.vote === 0 && this.leaderId === 0) || (preVote && received.term > this.term);
    const isUpToDate = this.log.isUpToDate(received.index, received.logTerm);
    const granted = free && isUpToDate && this.#introduction.admits(received);
    if (granted && !preVote) {
      if (this.vote === 0) this.#elections++;
      this.vote = from;
      this.#clock.restart();
      if (this.leaderId === 0) this.#awaitElection();
    }
    if (granted && preVote) this.#yieldTo(received);
    // The candidate's log is behind and it cannot win without this member's vote, so this member campaigns at once.
    if (preVote && !isUpToDate && this.#isNeededBySuccessor()) this.#clock.hurry(0);
    const response = {
      type: preVote ? 'pre-vote-response' : 'vote-response',
      to: from,
      term: granted ? received.term : this.term,
      reject: !granted,
      context,
    } as const;
    // A pre-vote response promises nothing and need not wait for entries, but must not overtake a vote being written.
    if (preVote && this.#isTermDurable()) this.#send(response);
    else this.#sendAfterWrite(response);
  }

  // --- messages, by term ---

  #stepTermless(received: Message): void {
    const { type, from, context, index } = received;
    if (type === 'read-index') this.#leader?.read(from, context);
    else if (type === 'transfer-leader') this.#leader?.beginTransfer(context);
    else if (type === 'read-index-response') this.#reads.push({ context, index });
  }

  #stepHigherTerm(received: Message): void {
    const { type } = received;
    if (type === 'vote' || type === 'pre-vote') {
      const heardLeader = this.role === 'leader' || (this.leaderId !== 0 && this.#clock.fresh);
      if (heardLeader && !received.force) return;
    }
    const keepsTerm = type === 'pre-vote' || (type === 'pre-vote-response' && !received.reject);
    if (!keepsTerm) {
      const fromLeader = type === 'append' || type === 'heartbeat' || type === 'snapshot';
      this.#becomeFollower(received.term, fromLeader ? received.from : 0);
    }
    this.#stepSameTerm(received);
  }

  #stepLowerTerm(received: Message): void {
    const { type, from, context } = received;
    // Respond with the current term, so that a stale leader or pre-candidate learns of it.
    if (type === 'append' || type === 'heartbeat' || type === 'snapshot')
      this.#sendAfterWrite({ type: 'append-response', to: from, term: this.term });
    else if (type === 'pre-vote')
      this.#sendAfterWrite({ type: 'pre-vote-response', to: from, term: this.term, reject: true, context });
  }

  #stepSameTerm(received: Message): void {
    const { type, from, reject, context } = received;
    switch (type) {
      case 'vote':
      case 'pre-vote':
        this.#stepVoteRequest(received);
        break;
      case 'vote-response':
        if (this.role === 'candidate' || (this.role === 'pre-candidate' && this.#votes.has(this.id)))
          this.#countVote(from, !reject);
        break;
      case 'pre-vote-response':
        if (this.role === 'follower' || this.role === 'leader') break;
        this.#roundTrips.record(from, this.#ticks - context);
        if (this.role === 'pre-candidate') this.#countPreVote(from, !reject);
        break;
      case 'timeout-now':
        if (this.role !== 'leader' && this.#promotable()) this.#campaign('vote', true);
        break;
      case 'append':
      case 'heartbeat':
      case 'snapshot':
        this.#stepFromLeader(received);
        break;
      case 'append-response':
      case 'heartbeat-response':
        this.#leader?.stepFromFollower(received);
        break;
      default:
        break;
    }
  }

  // --- follower ---

  #stepFromLeader(received: Message): void {
    assert(this.role !== 'leader', 'two members claim to be the leader of the same term', {
      term: this.term,
      other: received.from,
    });
    if (this.role !== 'follower') this.#becomeFollower(this.term, received.from);
    this.#exitedLeader = 0;
    if (this.leaderId === received.from) this.#clock.heard();
    else this.#clock.restart();
    this.leaderId = received.from;
    this.#endElection();
    this.#removed = false;
    if (received.type === 'append') this.#handleAppend(received);
    else if (received.type === 'snapshot') this.#handleSnapshot(received);
    else this.#handleHeartbeat(received);
  }

  #handleAppend(received: Message): void {
    const answer = { type: 'append-response', to: received.from, term: this.term } as const;
    checkAppend(this.log, received);
    if (received.index < this.log.committed) {
      this.#sendAfterWrite({ ...answer, index: this.log.committed });
      return;
    }
    const { index, logTerm, commit, entries } = received;
    const committedBefore = this.log.committed;
    const last = this.log.maybeAppend(index, logTerm, commit, entries);
    if (last !== undefined) {
      // Sends no response if this append only advances the commit index and the same acknowledgement was already sent
      // or queued in this term.
      const newsOnly = entries.length === 0 && this.log.committed > committedBefore;
      const { term, index: acknowledged } = this.#acknowledged;
      if (newsOnly && term === this.term && acknowledged === last) return;
      this.#acknowledged = { term: this.term, index: last };
      this.#sendAfterWrite({ ...answer, index: last });
      return;
    }
    // The hint lets the leader skip all local entries whose term is newer than that of its entry at `index`.
    const hint = this.log.conflictIndex(index, logTerm);
    this.#sendAfterWrite({ ...answer, index, reject: true, rejectHint: hint.index, logTerm: hint.term });
  }

  #handleHeartbeat(received: Message): void {
    checkCommit(this.log, received);
    this.log.commitTo(received.commit);
    this.#isReportedStalled = received.reject;
    this.#roundTrips.follow(received.rejectHint);
    const { from: to, context, index } = received;
    const answer = {
      type: 'heartbeat-response',
      to,
      term: this.term,
      context,
      index,
      reject: !this.mayCampaign,
      rejectHint: this.disk.expected,
    } as const;
    // The response confirms only the term, so it need not wait for the disk once the term is durable.
    if (this.#durable.term === this.term) this.#send(answer);
    else this.#sendAfterWrite(answer);
  }

  #handleSnapshot(received: Message): void {
    const snapshot = received.snapshot;
    assert(snapshot, 'a snapshot message has no metadata');
    if (snapshot.index > this.log.committed) {
      // If the log already holds the snapshot's last entry, only the commit index advances.
      if (this.log.matches(snapshot.index, snapshot.term)) this.log.commitTo(snapshot.index);
      else this.log.restore(snapshot);
    }
    this.#sendAfterWrite({ type: 'append-response', to: received.from, term: this.term, index: this.log.committed });
  }

  // --- output helpers ---

  #send(fields: OutgoingFields): void {
    this.#messages.push(messageOf(this.id, fields));
  }

  /** Queues a message that must wait for the disk, because it reports a vote or stored state. */
  #sendAfterWrite(fields: OutgoingFields): void {
    this.#afterWrite.push(messageOf(this.id, fields));
  }

  /**
   * Whether the hard state needs a write. A new commit index counts only when `#commitDue` is set, because the leader's
   * next message restores a lost one.
   */
  #hardStateChanged(): boolean {
    const { term, vote, commit } = this.#durable;
    return term !== this.term || vote !== this.vote || (this.#commitDue && commit !== this.log.committed);
  }

  #takeWrite(): ReadyWrite | undefined {
    const changed = this.#hardStateChanged();
    if (!changed && !this.log.unstable.hasUnwritten() && this.#afterWrite.length === 0) return undefined;
    const { entries, snapshot } = this.log.unstable.takeUnwritten();
    const { term, vote, log } = this;
    const promised = term !== this.#durable.term || vote !== this.#durable.vote;
    const moved = log.committed !== this.#durable.commit && (entries.length > 0 || snapshot !== undefined);
    this.#commitDue = false;
    this.#writing = {
      hardState: changed || moved ? { term, vote, commit: log.committed } : undefined,
      entries,
      snapshot,
      mustSync: promised || entries.length > 0 || snapshot !== undefined,
      messages: this.#afterWrite,
    };
    this.#afterWrite = [];
    if (this.#writing.mustSync) this.disk.begin();
    return this.#writing;
  }
}
