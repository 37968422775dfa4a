/**
 * The node loop: connects the core to a disk, a network and an application. It has no timers, threads or sockets of its
 * own, so the simulator runs the same code.
 *
 * Each iteration (see core/ready.ts) first passes reads and committed entries to the application, where callers wait.
 * It then sends the immediate messages, so that followers write in parallel with this member (dissertation, 10.2.1),
 * then writes, and finally sends the messages that depend on the write. Inputs only record work; `schedule` runs the
 * iteration later, so that inputs are batched.
 */
import { assert } from '../lib/assert.ts';
import type { Prng } from '../lib/prng.ts';
import { memberOf } from './core/configuration.ts';
import { ContradictionError } from './core/contradiction.ts';
import { Inflights } from './core/inflights.ts';
import type { Certainty } from './core/introduction.ts';
import type { RaftLimits } from './core/leader-host.ts';
import { entryBytes } from './core/log.ts';
import { decodeChange } from './core/membership.ts';
import { type ChangeResult, Raft } from './core/raft.ts';
import type { Ready, ReadyWrite } from './core/ready.ts';
import type { Configuration, Entry, Message, ProposedEntry, SnapshotMeta } from './core/types.ts';
import { HandOver, type StallReason } from './hand-over.ts';
import type { Measurements } from './health.ts';
import { type LogStorage, StorageError } from './log-storage.ts';
import { PeerBook } from './peer-book.ts';
import { type PendingProposal, type ProposalFailure, ProposalTracker } from './proposal-tracker.ts';
import { type PendingRead, ReadTracker } from './read-tracker.ts';
import type { RaftPeer, RaftStatus } from './types.ts';

/** The target size of the commands in one batch that is forwarded to the leader or appended locally. */
const maxBatchBytes = 1 << 20;
/** The limits on entries that the application has received but not applied. */
const maxUnappliedBytes = 16 << 20;
const maxUnappliedBatches = 256;
/**
 * How long a new commit index waits to be piggybacked on entries. It is sent at once if a caller on the follower waits
 * for it, or if the previous commit was longer ago than this delay: at such a low write rate, waiting would only delay
 * the followers' watchers.
 */
const commitUpdateDelayMs = 2;
/** After this uptime, a master has JIT-compiled most of its hot code; see {@link RaftLimits.warmAfterTicks}. */
const warmAfterMs = 30_000;
const expireEveryTicks = 5;
const autopilotEveryTicks = 20;
/** The default time for which a learner must be caught up before it is promoted automatically. */
const defaultAutopilotStableMs = 1_000;
/** The log is retained for lagging followers up to this multiple of `keptEntries`. */
const maxKeptFactor = 10;
/**
 * The disk counts as stalled when a write takes longer than both this and twice the configured maximum election
 * timeout.
 */
const minDiskStallMs = 1_000;
/**
 * A slow write makes a member stop campaigning only if it takes this many times longer than the member's usual write,
 * and makes a leader transfer leadership only if it takes this many times longer than the successor's. This matters
 * when all disks are slow.
 */
const diskStallFactor = 4;
/** See {@link RaftLimits.stallTicks} and {@link RaftLimits.maxDiskTicks}. */
const replicationStallMs = 2_000;
const maxDiskMs = 5_000;

export interface Forward {
  readonly term: number;
  /** The ID of the proposing process, and its number for this forward. */
  readonly origin: number;
  readonly attempt: number;
  readonly proposals: readonly ProposedEntry[];
}

export interface ForwardRefusal {
  /** `refused` means that a membership change is not allowed. Only a `not-leader` refusal is retried. */
  readonly reason: 'not-leader' | 'overloaded' | 'refused';
  /** A human-readable explanation, set with `refused`. */
  readonly message?: string | undefined;
  readonly origin: number;
  readonly attempt: number;
}

/** The peers that the transport must know. */
export interface PeerSet {
  /**
   * All other members of the configuration in effect, including both sides of a joint one, and briefly also the members
   * that were just removed.
   */
  readonly peers: readonly RaftPeer[];
  /**
   * The log index of the newest configuration known to be committed. It is 1 for the bootstrap configuration (index 1
   * is the first leader's empty entry, so no change can be there), and 0 for a joining member that has none.
   */
  readonly configurationIndex: number;
  /** This member's address in the configuration in effect; undefined if it is not a member. */
  readonly ownAddress?: string | undefined;
}

/**
 * The network. Messages may be lost, but are never altered.
 *
 * Any member of the same cluster may connect, even one that is not among the peers, because it may know a newer
 * configuration. A stream therefore starts with the caller's identity, which caller.ts checks. A removed caller is told
 * of its removal and of the local configuration index; see {@link NodeLoop.removed}. Responses to an unknown caller go
 * to the address that it reported, until {@link Transport.setPeers} provides one.
 */
export interface Transport {
  /**
   * Called at startup, whenever the configuration or its commit status changes, and when a removed member is dropped
   * from the peers. Addresses may change.
   */
  setPeers(set: PeerSet): void;
  send(to: number, messages: readonly Message[]): void;
  /** Sends the buffered messages. Without a flush they are buffered at most until the end of the event loop turn. */
  flush(): void;
  /**
   * Sends proposals to the leader. Returns false if they were certainly not sent. They must never be delivered twice.
   */
  forward(to: number, forward: Forward): boolean;
  refuse(to: number, refusal: ForwardRefusal): void;
  /** Transfers the snapshot's content to the peer, followed by `message`. */
  sendSnapshot(to: number, message: Message, done: (ok: boolean) => void): void;
}

/** The node loop's view of the application, which runs in the API thread. */
export interface Application {
  /** Delivers entries in log order. The application confirms them with `applied`. */
  committed(entries: readonly Entry[]): void;
  /** Replaces the state with this snapshot, which is on disk. The application confirms with `restored`. */
  restore(snapshot: SnapshotMeta): void;
  proposalsFailed(failures: readonly ProposalFailure[]): void;
  readsReady(reads: readonly PendingRead[], index: number): void;
  readsFailed(reads: readonly PendingRead[], message: string): void;
  leadership(term: number, leaderId: number): void;
  /** Called when a peer reports that this member was removed. */
  removed(): void;
}

export interface NodeLoopOptions {
  readonly memberId: number;
  /** The bootstrap configuration; on later starts the stored one applies. Empty for a joining member. */
  readonly configuration: Configuration;
  /** How long a learner must be caught up before it is promoted automatically; default 1,000. */
  readonly autopilotStableMs?: number | undefined;
  readonly tickMs: number;
  readonly heartbeatIntervalMs: number;
  readonly electionTimeoutMs: readonly [number, number];
  /** See {@link RaftOptions.introductionTicks}; default 0. */
  readonly introductionMs?: number;
  readonly keptEntries: number;
  readonly limits?: Partial<RaftLimits>;
  /** A random ID of this process, never used before by any member. */
  readonly origin: number;
  readonly prng: Prng;
  readonly storage: LogStorage;
  readonly transport: Transport;
  readonly application: Application;
  readonly nowMs: () => number;
  /**
   * Called when snapshots older than the log's current one may be deleted, because the application is not reading any.
   */
  readonly onSnapshotsUnused: () => void;
  /** Runs the callback soon, but never synchronously. */
  readonly schedule: (callback: () => void) => void;
  /** Runs the callback after `delayMs`. If absent, commit updates are sent to followers at once. */
  readonly later?: ((callback: () => void, delayMs: number) => void) | undefined;
}

export class NodeLoop {
  readonly core: Raft;
  readonly #options: NodeLoopOptions;
  readonly #proposals: ProposalTracker;
  readonly #reads: ReadTracker;
  readonly #unapplied = new Inflights(maxUnappliedBatches, maxUnappliedBytes);
  #appliedIndex: number;
  /** The index of the newest snapshot that the application has yet to restore, or 0. */
  #restoringIndex = 0;
  #scheduled = false;
  #running = false;
  #stopped = false;
  #ticks = 0;
  #attempt = 0;
  #reported = { term: -1, leaderId: -1 };
  #transfers = 0;
  #compaction: SnapshotMeta | undefined;
  #forgetting: { readonly index: number; readonly done: (ok: boolean) => void } | undefined;
  #writing = false;
  #commitTimerPending = false;
  /** The highest commit index seen, and when it was reached. */
  #commit = { index: 0, atMs: Number.NEGATIVE_INFINITY };
  readonly #peers: PeerBook;
  readonly #handOver = new HandOver();

  constructor(options: NodeLoopOptions) {
    this.#options = options;
    const { memberId, configuration, tickMs, heartbeatIntervalMs, electionTimeoutMs, prng, storage } = options;
    keepFirstConfiguration(storage, configuration);
    this.core = new Raft({
      id: memberId,
      configuration,
      electionTicks: [Math.ceil(electionTimeoutMs[0] / tickMs), Math.ceil(electionTimeoutMs[1] / tickMs)],
      heartbeatTicks: Math.max(1, Math.round(heartbeatIntervalMs / tickMs)),
      prng,
      log: storage,
      hardState: storage.hardState(),
      applied: storage.snapshot().index,
      introductionTicks: Math.ceil((options.introductionMs ?? 0) / tickMs),
      lazyCommit: options.later !== undefined,
      warmAfterTicks: Math.ceil(warmAfterMs / tickMs),
      stallTicks: Math.ceil(replicationStallMs / tickMs),
      maxDiskTicks: Math.ceil(maxDiskMs / tickMs),
      ...options.limits,
    });
    this.#appliedIndex = storage.snapshot().index;
    this.#peers = new PeerBook(memberId);
    this.#updatePeers();
    this.#proposals = new ProposalTracker(options.origin, (failures) => options.application.proposalsFailed(failures));
    this.#reads = new ReadTracker(options.prng.uint32() * 2 ** 16);
    this.#schedule();
  }

  // --- inputs: time and network ---

  tick(): void {
    if (this.#stopped) return;
    this.#ticks++;
    this.core.tick();
    if (this.#ticks % expireEveryTicks === 0) this.#expire();
    if (this.#ticks % autopilotEveryTicks === 0) this.#autopilot();
    this.#dispatch();
    this.#schedule();
  }

  receive(messages: readonly Message[]): void {
    for (const message of messages) this.#step(message);
    this.#schedule();
  }

  #step(message: Message): void {
    try {
      this.core.step(message);
    } catch (error) {
      if (!(error instanceof ContradictionError)) throw error;
      throw new StorageError('corrupt', error.message, { cause: error });
    }
  }

  receiveForward(from: number, { term, origin, attempt, proposals }: Forward): void {
    const result =
      this.core.term === term ? this.#proposeHere(proposals) : ({ ok: false, reason: 'not-leader' } as const);
    if (result.ok) this.core.expectCommit(from, this.core.log.lastIndex());
    if (!result.ok) {
      const reason = result.reason === 'transferring' ? 'not-leader' : result.reason;
      const message = result.reason === 'refused' ? result.message : undefined;
      this.#options.transport.refuse(from, { reason, message, origin, attempt });
    }
    this.#schedule();
  }

  receiveRefusal({ reason, message, origin, attempt }: ForwardRefusal): void {
    // Ignores a refusal meant for this member's previous process, because attempt numbers restart in every process.
    if (origin !== this.#options.origin) return;
    // No iteration is scheduled here. Requeued proposals wait for the next tick or other input, so that a refusing peer
    // is not retried in a busy loop.
    if (reason === 'overloaded') this.#proposals.overloaded(attempt);
    else if (reason === 'refused')
      this.#proposals.rejected(attempt, message ?? 'the leader refused the membership change');
    else this.#proposals.refused(attempt);
  }

  peerLost(id: number): void {
    this.core.reportUnreachable(id);
    this.#schedule();
  }

  /**
   * Records that a peer is running, and what it reports about leader terms and committed entries; see
   * {@link Raft.meet}.
   */
  peerMet(id: number, certainty: Certainty | undefined): void {
    this.core.meet(id, certainty);
    this.#schedule();
  }

  peerGone(id: number): void {
    this.core.reportGone(id);
    this.#schedule();
  }

  /**
   * Handles a peer's report that the committed configuration at `configurationIndex` excludes this member, which stops
   * campaigning until a leader contacts it again. Ignored unless the peer's configuration is newer than the local one.
   */
  removed(configurationIndex: number): void {
    if (this.core.reportRemoved(configurationIndex)) this.#options.application.removed();
  }

  /**
   * Checks whether the application or the disk is stalled. A stalled leader cannot serve clients, so it transfers
   * leadership to a healthy, caught-up voter, if there is one and the backoff in hand-over.ts allows it. A stalled
   * member does not campaign, unless it is the only voter or its disk is usually about this slow.
   *  Returns the stalled component, or undefined. Must be called several times per `applicationLimitMs`.
   */
  checkProgress(applicationSilentMs: number, applicationLimitMs: number): StallReason | undefined {
    const { core } = this;
    const nowMs = this.#options.nowMs();
    const pendingSinceMs = this.#options.storage.pendingSinceMs();
    const diskSilentMs = pendingSinceMs === undefined ? 0 : nowMs - pendingSinceMs;
    const diskLimitMs = Math.max(minDiskStallMs, 2 * this.#options.electionTimeoutMs[1]);
    const stalled =
      applicationSilentMs > applicationLimitMs ? 'application' : diskSilentMs > diskLimitMs ? 'disk' : undefined;
    // A single voter has no successor.
    const alone = core.configuration.incoming.length === 1;
    const isUsual = (diskTicks: number) =>
      stalled === 'disk' && diskSilentMs <= diskStallFactor * diskTicks * this.#options.tickMs;
    core.mayCampaign = stalled === undefined || alone || isUsual(core.disk.typical);
    const leads = core.role === 'leader';
    this.#handOver.observe(leads ? core.term : undefined, nowMs);
    if (stalled && !alone && leads && !core.transferring && this.#handOver.may(stalled, nowMs)) {
      const successor = core.successor();
      const peer = core.peers().find(({ id }) => id === successor);
      if (peer && !isUsual(peer.diskTicks) && this.transferLeadership(successor)) this.#handOver.begun(stalled, nowMs);
    }
    return stalled;
  }

  // --- inputs: the application ---

  propose(pending: readonly PendingProposal[]): void {
    this.#proposals.add(pending);
    this.#schedule();
  }

  read(read: PendingRead): void {
    this.#reads.add(read);
    this.#schedule();
  }

  applied(index: number): void {
    this.#appliedIndex = Math.max(this.#appliedIndex, index);
    this.#unapplied.freeTo(index);
    this.#updateApplyPaused();
  }

  restored(index: number): void {
    // Resumes applying entries only once the newest snapshot is restored. Another may have arrived during this restore.
    if (index >= this.#restoringIndex) {
      this.#restoringIndex = 0;
      this.#freeSnapshots();
    }
    this.applied(index);
  }

  /**
   * Lets old snapshots be deleted, unless a restore is pending: a slow application may have to read several in turn.
   */
  #freeSnapshots(): void {
    if (this.#restoringIndex === 0) this.#options.onSnapshotsUnused();
  }

  /** Records that the application has written a snapshot at this index and term to disk. */
  snapshotTaken({ index, term }: Pick<SnapshotMeta, 'index' | 'term'>): void {
    this.#compaction = { index, term, configuration: this.core.log.configurations.at(index).configuration };
    this.#compact();
  }

  /**
   * Erases the entries up to `index` from this member's disk, once no active follower needs them. If `done` receives
   * false, the application must take a snapshot and call again.
   */
  forget(index: number, done: (ok: boolean) => void): void {
    assert(!this.#forgetting, 'only one forget() call may be in progress');
    this.#forgetting = { index, done };
    this.#forget();
  }

  transferLeadership(target: number): boolean {
    const begun = this.core.transferLeadership(target);
    this.#schedule();
    return begun;
  }

  /** Stops all processing, including the completion of a write in progress. */
  stop(): void {
    this.#stopped = true;
  }

  status(): Omit<RaftStatus, 'isLeader'> {
    const { core } = this;
    return {
      memberId: core.id,
      role: core.removed ? 'removed' : core.configuration.learners.includes(core.id) ? 'learner' : core.role,
      term: core.term,
      leaderId: core.leaderId === 0 ? undefined : core.leaderId,
      commitIndex: core.log.committed,
      appliedIndex: this.#appliedIndex,
      firstIndex: core.log.firstIndex(),
      lastIndex: core.log.lastIndex(),
      lastTerm: core.log.lastTerm(),
      snapshotIndex: core.log.snapshot().index,
      voters: core.configuration.incoming,
      ...(core.configuration.outgoing.length > 0 && { formerVoters: core.configuration.outgoing }),
      learners: core.configuration.learners,
      peers: core.peers().map(({ id, matchIndex, active }) => ({ id, matchIndex, active })),
    };
  }

  measurements(): Measurements {
    const { core } = this;
    const { tickMs } = this.#options;
    const active = core.peers().filter((peer) => peer.active);
    return {
      leaderId: core.leaderId,
      isLeader: core.role === 'leader',
      isStalled: core.isStalled,
      diskMs: core.disk.typical * tickMs,
      pendingWriteMs: core.disk.pending * tickMs,
      followers: active.map(({ id, roundTripTicks, diskTicks, isStalled, state }) => ({
        id,
        roundTripMs: roundTripTicks * tickMs,
        diskMs: diskTicks * tickMs,
        isStalled: isStalled && state !== 'snapshot',
      })),
    };
  }

  // --- one iteration ---

  #schedule(): void {
    if (this.#scheduled || this.#running || this.#stopped) return;
    this.#scheduled = true;
    this.#options.schedule(() => {
      this.#scheduled = false;
      this.#run();
    });
  }

  #run(): void {
    if (this.#stopped) return;
    this.#running = true;
    this.#reportLeadership();
    this.#dispatch();
    const repeatAfterMs = this.#options.electionTimeoutMs[0];
    this.#reads.begin(this.#options.nowMs(), repeatAfterMs, (context) => this.core.readIndex(context));
    while (!this.#stopped && this.core.hasReady()) this.#handle(this.core.ready());
    this.#reportLeadership();
    this.#updatePeers();
    this.#running = false;
    this.#scheduleCommitUpdate();
  }

  #scheduleCommitUpdate(): void {
    const { later } = this.#options;
    const index = this.core.log.committed;
    const before = this.#commit;
    if (index > before.index) this.#commit = { index, atMs: this.#options.nowMs() };
    if (!later || this.#commitTimerPending || !this.core.isCommitUntold(index)) return;
    if (this.#commit.atMs - before.atMs > commitUpdateDelayMs) {
      this.core.tellCommit(index);
      this.#schedule();
      return;
    }
    this.#commitTimerPending = true;
    later(() => {
      this.#commitTimerPending = false;
      if (this.#stopped) return;
      // Sends the commit index unless an append has carried it meanwhile, which is the usual case.
      if (this.core.isCommitUntold(index)) {
        this.core.tellCommit(index);
        this.#schedule();
      } else this.#scheduleCommitUpdate();
    }, commitUpdateDelayMs);
  }

  #handle({ messages, committed, reads, write }: Ready): void {
    // The transport must know a new member before a message is sent to it.
    this.#updatePeers();
    for (const { context, index } of reads) {
      const safe = this.#reads.answered(context);
      if (safe.length > 0) this.#options.application.readsReady(safe, index);
      // Starts a new read-index request for the reads that arrived meanwhile.
      this.#reads.begin(this.#options.nowMs(), this.#options.electionTimeoutMs[0], (next) => this.core.readIndex(next));
    }
    if (committed.length > 0) this.#handOut(committed);
    this.#send(messages);
    // The transport writes to its sockets at the end of the turn, so blocking on the disk would hold the messages back.
    if (write) this.#write(write, messages.length > 0);
  }

  #handOut(entries: readonly Entry[]): void {
    const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
    this.#unapplied.add(entries.at(-1)!.index, bytes);
    this.#updateApplyPaused();
    this.#options.application.committed(entries);
    this.#proposals.committed(entries);
  }

  #write(write: ReadyWrite, nonBlocking: boolean): void {
    const { hardState, entries, snapshot, mustSync } = write;
    if (!hardState && entries.length === 0 && !snapshot) {
      this.#written(write);
      return;
    }
    this.#writing = true;
    this.#options.storage.write({ hardState, entries, snapshot, sync: mustSync, nonBlocking }, () => {
      if (this.#stopped) return;
      this.#writing = false;
      this.#written(write);
      this.#schedule();
    });
  }

  #written(write: ReadyWrite): void {
    this.#send(write.messages);
    if (write.snapshot) {
      this.#restoringIndex = write.snapshot.index;
      this.#updateApplyPaused();
      this.#unapplied.reset();
      this.#options.application.restore(write.snapshot);
      this.#proposals.restored(write.snapshot.term);
    }
    this.core.advance();
    this.#compact();
  }

  #send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    // There is usually at most one message per peer, so arrays are cheaper than a map.
    const peers: number[] = [];
    const batches: Message[][] = [];
    for (const message of messages) {
      if (message.type === 'snapshot') {
        this.#sendSnapshot(message);
        continue;
      }
      const position = peers.indexOf(message.to);
      if (position >= 0) batches[position]!.push(message);
      else {
        peers.push(message.to);
        batches.push([message]);
      }
    }
    if (peers.length === 0) return;
    for (let i = 0; i < peers.length; i++) this.#options.transport.send(peers[i]!, batches[i]!);
    this.#options.transport.flush();
  }

  #sendSnapshot(message: Message): void {
    this.#transfers++;
    this.#options.transport.sendSnapshot(message.to, message, (ok) => {
      if (this.#stopped) return;
      this.#transfers--;
      this.core.reportSnapshot(message.to, ok);
      this.#compact();
      this.#schedule();
    });
  }

  /** Appends the waiting proposals on a leader, or forwards them to the leader. */
  #dispatch(): void {
    while (this.#proposals.waitingCount > 0 && this.#canDispatch()) {
      const taken = this.#proposals.take(maxBatchBytes);
      const proposals = taken.map((pending) => pending.proposed);
      const { core } = this;
      const attempt = ++this.#attempt;
      if (core.role === 'leader') {
        const result = this.#proposeHere(proposals);
        if (result.ok) this.#proposals.sent(taken, result.term, attempt);
        else if (result.reason === 'overloaded')
          this.#proposals.failed(taken, 'overloaded', 'too many writes are in progress; try again later');
        else if (result.reason === 'refused') this.#proposals.failed(taken, 'refused', result.message);
        else {
          this.#proposals.keep(taken);
          return;
        }
      } else if (
        this.#options.transport.forward(core.leaderId, {
          term: core.term,
          origin: this.#options.origin,
          attempt,
          proposals,
        })
      ) {
        this.#proposals.sent(taken, core.term, attempt);
      } else {
        this.#proposals.keep(taken);
        return;
      }
    }
  }

  /** Proposes a batch to the local core. A membership change is always alone in its batch. */
  #proposeHere(proposals: readonly ProposedEntry[]): ChangeResult {
    const [first] = proposals;
    if (first?.kind !== 'change') return this.core.propose(proposals);
    const change = decodeChange(first.command);
    if (!change)
      return {
        ok: false,
        reason: 'refused',
        message: 'the leader runs a version of Trimast that does not support this membership change',
      };
    return this.core.changeMembership(change, first.origin, first.sequence);
  }

  /** Promotes one learner that is due, if there is any; see core/autopilot.ts. */
  #autopilot(): void {
    const { autopilotStableMs = defaultAutopilotStableMs, tickMs } = this.#options;
    const change = this.core.autopilotChange(Math.ceil(autopilotStableMs / tickMs));
    if (change) this.core.changeMembership(change);
  }

  #canDispatch(): boolean {
    return this.core.role === 'leader' ? !this.core.transferring : this.core.leaderId !== 0;
  }

  /**
   * Compaction waits for writes and snapshot transfers, because a transfer needs the log after its snapshot. Entries
   * that active followers need are retained, within a limit, so that a follower does not need one snapshot after
   * another.
   */
  #compact(): void {
    if (!this.#compaction || this.#transfers > 0 || this.#writing) return;
    const snapshot = this.#compaction;
    this.#compaction = undefined;
    const { storage, keptEntries } = this.#options;
    if (snapshot.index <= storage.snapshot().index) return;
    const kept = Math.min(snapshot.index - keptEntries, this.core.neededIndex - 1);
    const cutIndex = Math.max(kept, snapshot.index - keptEntries * maxKeptFactor);
    storage.compact(snapshot, cutIndex, () => this.#freeSnapshots());
    this.core.log.configurations.forgetBefore(snapshot.index);
  }

  #forget(): void {
    const wanted = this.#forgetting;
    if (!wanted || this.#compaction || this.#transfers > 0 || this.#writing) return;
    const { index, done } = wanted;
    const { storage } = this.#options;
    const isErased = storage.erasedTo() >= index;
    const snapshot = storage.snapshot();
    if (!isErased && snapshot.index >= index) {
      const cutIndex = Math.min(snapshot.index, this.core.neededIndex - 1);
      if (cutIndex >= storage.firstIndex()) storage.compact(snapshot, cutIndex);
      if (storage.firstIndex() <= index || !storage.prepareErase()) return;
      if (storage.erase(index, () => done(true))) {
        this.#forgetting = undefined;
        return;
      }
    }
    this.#forgetting = undefined;
    done(isErased);
  }

  #expire(): void {
    this.#forget();
    const nowMs = this.#options.nowMs();
    this.#proposals.expire(nowMs);
    const late = this.#reads.expire(nowMs);
    if (late.length > 0)
      this.#options.application.readsFailed(late, 'no leader confirmed the read before its deadline');
  }

  #updateApplyPaused(): void {
    const paused = this.#restoringIndex > 0 || this.#unapplied.full();
    const resumes = this.core.applyPaused && !paused;
    this.core.applyPaused = paused;
    if (resumes) this.#schedule();
  }

  #updatePeers(): void {
    const { configurations, committed } = this.core.log;
    const peerSet = this.#peers.update(configurations, committed, this.#ticks);
    if (!peerSet) return;
    const ownAddress = memberOf(configurations.current.configuration, this.core.id)?.address;
    this.#options.transport.setPeers({ ...peerSet, ownAddress });
  }

  #reportLeadership(): void {
    const { term, leaderId } = this.core;
    if (term === this.#reported.term && leaderId === this.#reported.leaderId) return;
    this.#reported = { term, leaderId };
    this.#reads.leaderChanged();
    this.#options.application.leadership(term, leaderId);
  }
}

/** Stores the bootstrap configuration in a new log, so that later changes of the options have no effect. */
function keepFirstConfiguration(storage: LogStorage, configuration: Configuration): void {
  const isNew = storage.lastIndex() === 0 && storage.hardState().term === 0;
  if (isNew && !storage.snapshot().configuration) storage.compact({ index: 0, term: 0, configuration }, 0);
}
