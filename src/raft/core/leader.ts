/**
 * The leader's role for one term: proposals, commitment, reads, membership changes, leadership transfer and detection
 * of a lost quorum. Every election creates a new instance, so no state survives from an earlier term.
 */
import { assert } from '../../lib/assert.ts';
import { encodeConfiguration, isJoint } from './configuration.ts';
import { Inflights } from './inflights.ts';
import type { LeaderHost } from './leader-host.ts';
import { leaveJoint, type MemberState, planChange } from './membership.ts';
import { quorumIndex, quorumVote } from './quorum.ts';
import { ReadOnly, type ReadRequest } from './read-only.ts';
import { completeHost, type ReleasedHost } from './released-host.ts';
import { Replicator, totalBytes } from './replicator.ts';
import type { Configuration, Entry, MembershipChange, Message, ProposedEntry } from './types.ts';

export type Appended = { readonly ok: true; readonly firstIndex: number; readonly term: number };
/**
 * The reason `transferring` means that leadership is being transferred or, for a membership change, was just acquired.
 * The caller should retry shortly.
 */
export type ProposeResult =
  | Appended
  | { readonly ok: false; readonly reason: 'not-leader' | 'transferring' | 'overloaded' };
export type ChangeResult =
  | ProposeResult
  | { readonly ok: false; readonly reason: 'refused' /** A human-readable explanation. */; readonly message: string };

const noCommand = new Uint8Array(0);

export class Leader {
  readonly replicator: Replicator;
  readonly #host: LeaderHost;
  readonly #term: number;
  readonly #heartbeatTicks: number;
  readonly #readOnly = new ReadOnly();
  readonly #uncommitted: Inflights;
  /** The last entry before those of this term. */
  readonly #inherited: { readonly index: number; readonly term: number };
  /** Reads that wait for this leader's first commit. */
  #pendingReads: ReadRequest[] = [];
  #heartbeatElapsed = 0;
  /** The index that a quorum had on disk at the last tick, and how long entries have waited for it to advance. */
  #storedIndex = 0;
  #waitingTicks = 0;
  #transferee = 0;
  #transferElapsed = 0;
  /** Whether the committed configuration no longer has this member as a voter. */
  #removed = false;

  constructor(host: LeaderHost | ReleasedHost, term: number, heartbeatTicks: number) {
    this.#host = completeHost(host);
    this.#term = term;
    this.#heartbeatTicks = heartbeatTicks;
    this.#uncommitted = new Inflights(Number.POSITIVE_INFINITY, host.limits.maxUncommittedBytes);
    this.replicator = new Replicator(host, term, this.#configuration);
    this.#inherited = { index: host.log.lastIndex(), term: host.log.lastTerm() };
    this.#append([{ kind: 'empty', origin: 0, sequence: 0, command: noCommand }]);
  }

  get #configuration(): Configuration {
    return this.#host.log.configurations.current.configuration;
  }

  get transferring(): boolean {
    return this.#transferee !== 0;
  }

  /** Whether an entry of this term is committed, which makes the commit index current. */
  get committedInTerm(): boolean {
    const { log } = this.#host;
    return log.term(log.committed) === this.#term;
  }

  get wantsFlush(): boolean {
    return this.replicator.wanted || this.#readOnly.queuedCount > 0;
  }

  /**
   * Whether the committed configuration no longer has this member as a voter. The caller must then flush and step down.
   */
  get removed(): boolean {
    return this.#removed;
  }

  /**
   * Returns false if no quorum responded within an election timeout (dissertation, 6.2), so another member may be
   * leader.
   */
  tick(): boolean {
    if (!this.#hasQuorum()) return false;
    this.replicator.tick();
    this.#watchCommits();
    if (this.transferring) {
      const limit = this.replicator.roundTicks(this.replicator.get(this.#transferee)?.diskTicks ?? 0);
      if (++this.#transferElapsed >= limit) this.#transferee = 0;
    }
    if (++this.#heartbeatElapsed >= this.#heartbeatTicks) this.#broadcastHeartbeat();
    return true;
  }

  #watchCommits(): void {
    const { log } = this.#host;
    if (log.committed === log.lastIndex()) {
      this.#waitingTicks = 0;
      return;
    }
    const stored = quorumIndex(this.#configuration, (id) => this.replicator.match(id));
    const isOnItsWay = (id: number) =>
      this.replicator.match(id) > stored || this.replicator.get(id)?.state === 'snapshot';
    if (stored > this.#storedIndex) this.#waitingTicks = 0;
    // A snapshot transfer does not count as a stall: it may take minutes, and the transport aborts a stuck one.
    else if (quorumVote(this.#configuration, isOnItsWay) !== 'won') this.#waitingTicks++;
    this.#storedIndex = stored;
  }

  /**
   * Whether entries have waited for a quorum longer than `factor` times the sum of `stallTicks` and the slowest
   * expected replication round. Heartbeats do not reveal such a stall: they are small, have their own connection and
   * touch no disk.
   */
  isStalled(factor = 1): boolean {
    const { stallTicks } = this.#host.limits;
    return this.#waitingTicks > stallTicks && this.#waitingTicks > factor * (stallTicks + this.slowestRoundTicks());
  }

  /** Returns the expected duration of a replication round, given the slowest disk among the active members. */
  slowestRoundTicks(): number {
    const active = this.replicator.others.filter(([id]) => this.replicator.isActive(id));
    return this.replicator.roundTicks(
      Math.max(this.#host.diskTicks(), ...active.map(([, { diskTicks }]) => diskTicks)),
    );
  }

  // --- proposals ---

  propose(proposed: readonly ProposedEntry[]): ProposeResult {
    if (this.transferring) return { ok: false, reason: 'transferring' };
    if (this.#uncommitted.full()) return { ok: false, reason: 'overloaded' };
    assert(
      proposed.every(({ kind }) => kind === 'command'),
      'only commands can be proposed',
    );
    return this.#append(proposed);
  }

  #append(proposed: readonly ProposedEntry[]): Appended {
    const { log } = this.#host;
    const term = this.#term;
    const firstIndex = log.lastIndex() + 1;
    let index = firstIndex;
    const entries = proposed.map(
      ({ kind, origin, sequence, command, checksum }): Entry => ({
        index: index++,
        term,
        kind,
        origin,
        sequence,
        command,
        checksum,
      }),
    );
    log.append(entries);
    this.#uncommitted.add(log.lastIndex(), totalBytes(entries));
    this.replicator.wanted = true;
    return { ok: true, firstIndex, term };
  }

  /** Counts the leader's own durable entries like a follower's acknowledgement. */
  acknowledgeOwn(stableIndex: number): void {
    if (this.replicator.get(this.#host.id)?.maybeUpdate(stableIndex)) this.#maybeCommit();
  }

  #maybeCommit(): void {
    const { log } = this.#host;
    const index = quorumIndex(this.#configuration, (id) => this.replicator.match(id));
    // Section 5.4.2: entries of earlier terms are committed only along with one of this term.
    if (index <= log.committed || !log.matches(index, this.#term)) return;
    log.commitTo(index);
    this.#uncommitted.freeTo(index);
    this.replicator.wanted = true;
    const reads = this.#pendingReads;
    if (reads.length > 0) {
      this.#pendingReads = [];
      for (const read of reads) this.read(read.from, read.context);
    }
    this.#completeChange();
  }

  // --- membership (dissertation, chapter 4) ---

  /** The entry carries the proposal's `origin` and `sequence`, so that the proposer can recognize its commit. */
  changeMembership(change: MembershipChange, origin: number, sequence: number): ChangeResult {
    // Until it has committed an entry of its term, a leader does not know whether another change is in progress.
    if (this.transferring || !this.committedInTerm) return { ok: false, reason: 'transferring' };
    const { log } = this.#host;
    const { index, configuration } = log.configurations.current;
    if (index > log.committed || isJoint(configuration))
      return {
        ok: false,
        reason: 'refused',
        message: 'another membership change is in progress: try again when it has finished',
      };
    // A removed member may rejoin with an empty disk, so its earlier acknowledgements must not count.
    this.replicator.dropOthers(configuration);
    const plan = planChange({ configuration, inherited: this.#inherited, state: (id) => this.#stateOf(id) }, change);
    if (!plan.ok) return { ok: false, reason: 'refused', message: plan.message };
    return this.#appendConfiguration(plan.configuration, origin, sequence);
  }

  #stateOf(id: number): MemberState {
    const progress = this.replicator.get(id);
    const silentTicks = progress ? this.#host.now() - progress.heardTick : Number.POSITIVE_INFINITY;
    return {
      active: this.replicator.isActive(id),
      caughtUp: this.caughtUpTicks(id) !== undefined,
      silentTimeouts: silentTicks / this.#host.electionTicks()[1],
      matchIndex: progress?.match ?? 0,
    };
  }

  /** Returns how many ticks the member has been caught up, or undefined if it is behind. */
  caughtUpTicks(id: number): number | undefined {
    if (id === this.#host.id) return Number.POSITIVE_INFINITY;
    const progress = this.replicator.get(id);
    return progress?.caughtUpTicks(
      this.#host.log.lastIndex(),
      this.#host.now(),
      this.replicator.catchUpTicks(progress),
    );
  }

  #appendConfiguration(configuration: Configuration, origin: number, sequence: number): Appended {
    const command = encodeConfiguration(configuration);
    const appended = this.#append([{ kind: 'configuration', origin, sequence, command }]);
    // The configuration takes effect now. A departing member still receives this entry, so it learns of its removal.
    this.replicator.addMissing(configuration);
    return appended;
  }

  /**
   * Completes a membership change once the newest configuration is committed. If that configuration is joint, the final
   * one is appended. If it is final and no longer has this leader as a voter, the leader is marked as removed.
   */
  #completeChange(): void {
    const { log, id } = this.#host;
    const { index, configuration } = log.configurations.current;
    if (index > log.committed) return;
    const final = leaveJoint(configuration);
    if (final) this.#appendConfiguration(final, 0, 0);
    else if (!configuration.incoming.includes(id)) this.#removed = true;
  }

  #hasQuorum(): boolean {
    return quorumVote(this.#configuration, (id) => this.replicator.isActive(id)) === 'won';
  }

  // --- followers ---

  stepFromFollower(received: Message): void {
    const progress = this.replicator.get(received.from);
    if (!progress) return;
    progress.heardTick = this.#host.now();
    if (received.type === 'heartbeat-response') {
      progress.mayLead = !received.reject;
      this.replicator.handleHeartbeatResponse(received, progress);
      this.#acknowledgeRound(received.from, received.context);
    } else if (received.reject) this.replicator.handleAppendRefusal(received, progress);
    else {
      if (this.replicator.handleAppendResponse(received, progress)) this.#maybeCommit();
      if (received.from === this.#transferee && progress.match === this.#host.log.lastIndex())
        this.sendTimeoutNow(received.from);
    }
  }

  #broadcastHeartbeat(): void {
    this.#heartbeatElapsed = 0;
    const { roundTrips, id } = this.#host;
    this.replicator.broadcastHeartbeat(this.#readOnly.round, roundTrips.toQuorum(this.#configuration, id));
  }

  /**
   * Sends the pending heartbeats and appends. Once the newest configuration is committed, it also stops tracking
   * members outside it.
   */
  flush(): void {
    if (this.#readOnly.begin(this.#host.id)) this.#broadcastHeartbeat();
    this.replicator.flush();
    const { current } = this.#host.log.configurations;
    if (current.index <= this.#host.log.committed) this.replicator.dropOthers(current.configuration);
  }

  // --- reads (dissertation, 6.4) ---

  read(from: number, context: number): void {
    const { log, limits, id } = this.#host;
    if (!this.committedInTerm) {
      // The commit index is not current before the first commit in this term. Reads over the limit are dropped, and the
      // requester retries.
      if (this.#pendingReads.length < limits.maxPendingReads) this.#pendingReads.push({ from, context, index: 0 });
      return;
    }
    const request = { from, context, index: log.committed };
    const alone = quorumVote(this.#configuration, (voter) => voter === id) === 'won';
    if (alone) this.#host.answerRead(from, context, request.index);
    else if (this.#readOnly.pending < limits.maxPendingReads) this.#readOnly.add(request);
  }

  #acknowledgeRound(from: number, round: number): void {
    const isQuorum = (acks: ReadonlySet<number>) => quorumVote(this.#configuration, (id) => acks.has(id)) === 'won';
    for (const { from: asker, context, index } of this.#readOnly.acknowledge(from, round, isQuorum))
      this.#host.answerRead(asker, context, index);
  }

  // --- transfer of leadership (dissertation, 3.10) ---

  /**
   * Starts a transfer to `target`, or to the most advanced voter if `target` is 0. Returns false if the target is not
   * an active voter that can take over, or if a named target is not caught up. Returns true without effect if the
   * target is this leader, or a transfer to it is in progress.
   */
  beginTransfer(target: number): boolean {
    const chosen = target === 0 ? this.mostAdvancedVoter() : target;
    if (chosen === this.#host.id || (chosen !== 0 && chosen === this.#transferee)) return true;
    const progress = this.replicator.get(chosen);
    if (!progress || !this.#mayTakeOver(chosen)) return false;
    if (target !== 0 && this.caughtUpTicks(chosen) === undefined) return false;
    this.#transferee = chosen;
    this.#transferElapsed = 0;
    if (progress.match === this.#host.log.lastIndex()) this.sendTimeoutNow(chosen);
    else this.replicator.sendAppend(chosen, progress, true);
    return true;
  }

  #mayTakeOver(id: number): boolean {
    const progress = this.replicator.get(id);
    if (progress?.state !== 'replicate' || !progress.mayLead) return false;
    return this.#configuration.incoming.includes(id) && this.replicator.isActive(id);
  }

  /** Returns the most advanced voter that is caught up and can take over, or 0. */
  successor(): number {
    return this.#mostAdvanced((id) => this.#mayTakeOver(id) && this.caughtUpTicks(id) !== undefined);
  }

  /** Returns the most advanced voter that can take over, or 0. */
  mostAdvancedVoter(): number {
    return this.#mostAdvanced((id) => this.#mayTakeOver(id));
  }

  #mostAdvanced(qualifies: (id: number) => boolean): number {
    let best = 0;
    for (const [id, { match }] of this.replicator.others)
      if (qualifies(id) && (best === 0 || match > this.replicator.match(best))) best = id;
    return best;
  }

  sendTimeoutNow(to: number): void {
    this.#host.send({ type: 'timeout-now', to, term: this.#term });
  }
}
