/**
 * The API thread's side of a member: passes committed entries to the state machine, settles the promises of proposals
 * and reads, and takes snapshots.
 *
 * Invariants: entries reach the state machine once and in order; a proposal resolves with the result of applying its
 * own entry on this member.
 */
import type { Worker } from 'node:worker_threads';
import type { Logger } from '../lib/logger.ts';
import { decodeConfiguration, emptyConfiguration, peerOf } from './core/configuration.ts';
import { changeOutcome, encodeChange, leaves } from './core/membership.ts';
import type { Configuration, Entry, EntryKind, ProposedEntry, SnapshotMeta } from './core/types.ts';
import { decodePack, encodedBytes, encodePack } from './entry-codec.ts';
import { readSnapshot, SnapshotWriter, snapshotPath } from './snapshot-file.ts';
import { SnapshotPace } from './snapshot-pace.ts';
import { SnapshotSchedule } from './snapshot-schedule.ts';
import type { FromWorker, ToWorker } from './thread-messages.ts';
import {
  type CallOptions,
  defaultProposalTimeoutMs,
  defaultSnapshotBytesPerSecond,
  type Leadership,
  type MembershipChange,
  ProposalError,
  type RaftHealth,
  type RaftMember,
  type RaftNode,
  type RaftNodeOptions,
  type RaftStatus,
  type RemovedPeer,
  type StateMachine,
  type StopOptions,
} from './types.ts';

const maxInflightProposals = 16_384;
const maxInflightBytes = 64 << 20;
const maxWaitingReads = 65_536;
/**
 * Apply progress is reported to the Raft thread after this many deliveries or bytes. That thread's limits on unapplied
 * entries (node.ts) are higher, so it never stalls waiting for a report.
 */
const reportEveryBatches = 16;
const reportEveryBytes = 1 << 20;
/**
 * The target number of command bytes to apply per event loop turn. A delivery from the Raft thread is usually smaller,
 * unless its commands are compressed.
 */
const portionBytes = 2 << 20;
const noCommand = new Uint8Array(0);
const nothing = () => undefined;
/** The number of sequential synced writes that a proposal may wait for during a leader change. */
const writesPerFailover = 6;
const maxDefaultTimeoutMs = 30_000;
const sweepIntervalMs = 100;
const transferRepeatMs = 200;
const forgetRepeatMs = 2_000;
const stopTimeoutMs = 3_000;
/**
 * The Raft thread enforces the deadlines of proposals. If it is unresponsive, this thread does so after this extra
 * delay.
 */
const silentThreadGraceMs = 1_000;

interface Waiter<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: ProposalError) => void;
  readonly deadlineMs: number;
  /** Bytes of the command; 0 for reads. */
  readonly bytes: number;
  readonly forget: () => void;
}

type ReadBatch = { waiters: Set<Waiter<void>>; index: number | undefined };

export class ThreadedRaftNode<Result> implements RaftNode<Result> {
  readonly #worker: Worker;
  readonly #options: RaftNodeOptions;
  readonly #stateMachine: StateMachine<Result>;
  readonly #logger: Logger;
  readonly #origin: number;
  readonly #onFatal: (error: Error) => void;
  readonly #sweeper: NodeJS.Timeout;
  readonly #listeners = new Set<(leadership: Leadership) => void>();

  #sequence = 0;
  #requestId = 0;
  readonly #proposals = new Map<number, Waiter<Result>>();
  #proposalBytes = 0;
  #outgoing: { proposed: ProposedEntry; timeoutMs: number }[] = [];
  readonly #reads = new Map<number, ReadBatch>();
  #readCount = 0;
  #openRead: { requestId: number; timeoutMs: number } | undefined;
  readonly #responseHandlers = new Map<number, (message: FromWorker) => void>();

  readonly #memberListeners = new Set<(members: readonly RaftMember[]) => void>();
  /** The last applied configuration or, before any was applied, the one with which the log was opened. */
  #configuration: Configuration = emptyConfiguration;
  #removed = false;
  #health: RaftHealth = { warnings: [], diskMs: 0 };
  #appliedIndex = 0;
  #appliedTerm = 0;
  /**
   * Messages from the Raft thread, other than pings, that are held back until the rest of a large batch of committed
   * entries is applied.
   */
  #deferredMessages: FromWorker[] | undefined;
  /** The batches and bytes applied since the last progress report. */
  #unreportedBatches = 0;
  #unreportedBytes = 0;
  #reported = { term: 0, leaderId: 0 };
  #leadership: Leadership = { term: 0, leaderId: undefined, isLeader: false };
  #leaderChangedMs = Number.NEGATIVE_INFINITY;
  readonly #snapshotSchedule: SnapshotSchedule;
  #snapshot: Promise<void> | undefined;
  #forgetting = Promise.resolve();
  #restores = Promise.resolve();
  #stopped = false;
  /** Resolves when the member is listening and has applied the entries that it knew to be committed at startup. */
  readonly started: Promise<void>;
  #startTarget = Number.POSITIVE_INFINITY;
  #listening = false;
  #resolveStarted: () => void = () => undefined;
  #rejectStarted: (error: Error) => void = () => undefined;

  constructor(
    worker: Worker,
    origin: number,
    options: RaftNodeOptions,
    stateMachine: StateMachine<Result>,
    logger: Logger,
  ) {
    const { snapshotEveryEntries: everyEntries = 10_000, snapshotEveryBytes: everyBytes = 64 << 20 } = options;
    this.#snapshotSchedule = new SnapshotSchedule({ everyEntries, everyBytes });
    this.#worker = worker;
    this.#origin = origin;
    this.#options = options;
    this.#stateMachine = stateMachine;
    this.#logger = logger;
    this.started = new Promise((resolve, reject) => {
      this.#resolveStarted = resolve;
      this.#rejectStarted = reject;
    });
    this.#onFatal =
      options.onFatal ??
      ((error) => {
        logger.fatal({ err: error }, 'Raft has failed, so this process is exiting');
        process.exit(1);
      });
    this.#sweeper = setInterval(() => this.#sweep(), sweepIntervalMs);
    worker.on('message', (message: FromWorker) => this.#orFatal(() => this.#receive(message)));
    worker.on('error', (error: Error) => this.#fatal(error));
    worker.on('exit', (code) => {
      if (!this.#stopped) this.#fatal(new Error(`the Raft thread exited unexpectedly with code ${code}`));
    });
  }

  // --- Proposer ---

  propose(command: Uint8Array, options: CallOptions = {}): Promise<Result> {
    return this.#propose('command', command, options);
  }

  #propose(kind: EntryKind, command: Uint8Array, options: CallOptions): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const refusal = this.#refuseProposal(command, options);
    if (refusal) {
      reject(refusal);
      return promise;
    }
    const timeoutMs = options.timeoutMs ?? this.#defaultTimeoutMs;
    const sequence = ++this.#sequence;
    const forget = options.signal ? this.#abortable(sequence, options.signal) : nothing;
    const deadlineMs = performance.now() + timeoutMs + silentThreadGraceMs;
    this.#proposals.set(sequence, { resolve, reject, deadlineMs, bytes: command.length, forget });
    this.#proposalBytes += command.length;
    if (this.#outgoing.length === 0) queueMicrotask(() => this.#flushProposals());
    this.#outgoing.push({ proposed: { kind, origin: this.#origin, sequence, command }, timeoutMs });
    return promise;
  }

  /** Cancels the proposal when `signal` aborts. Returns a function that removes the abort listener. */
  #abortable(sequence: number, signal: AbortSignal): () => void {
    const abort = () => {
      const queued = this.#outgoing.findIndex(({ proposed }) => proposed.sequence === sequence);
      if (queued >= 0) this.#outgoing.splice(queued, 1);
      const code = queued >= 0 ? 'refused' : 'unknown';
      this.#settle(sequence)?.reject(new ProposalError(code, 'the caller cancelled the request'));
    };
    signal.addEventListener('abort', abort, { once: true });
    return () => signal.removeEventListener('abort', abort);
  }

  readBarrier(options: CallOptions = {}): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    if (this.#stopped) reject(new ProposalError('stopped', 'this member has stopped'));
    else if (options.signal?.aborted) reject(new ProposalError('refused', 'the caller cancelled the request'));
    else if (this.#readCount >= maxWaitingReads)
      reject(new ProposalError('overloaded', 'too many reads are waiting; try again later'));
    else {
      const timeoutMs = options.timeoutMs ?? this.#defaultTimeoutMs;
      const open = this.#openReadBatch(timeoutMs);
      const abort = () => {
        if (open.waiters.delete(waiter)) this.#readCount--;
        waiter.reject(new ProposalError('refused', 'the caller cancelled the request'));
      };
      const forget = () => options.signal?.removeEventListener('abort', abort);
      const deadlineMs = performance.now() + timeoutMs;
      const waiter: Waiter<void> = { resolve, reject, deadlineMs, bytes: 0, forget };
      options.signal?.addEventListener('abort', abort, { once: true });
      open.waiters.add(waiter);
      this.#readCount++;
    }
    return promise;
  }

  leadership(): Leadership {
    return this.#leadership;
  }

  onLeadership(listener: (leadership: Leadership) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  // --- RaftNode ---

  async status(): Promise<RaftStatus> {
    const answer = await this.#request((requestId) => ({ type: 'status', requestId }));
    if (answer.type !== 'status') throw new ProposalError('stopped', 'this member has stopped');
    // The state machine runs in this thread, so the applied index here is the current one.
    return { ...answer.status, appliedIndex: this.#appliedIndex, isLeader: this.#leadership.isLeader };
  }

  health(): RaftHealth {
    return this.#health;
  }

  get #defaultTimeoutMs(): number {
    return Math.min(defaultProposalTimeoutMs + writesPerFailover * this.#health.diskMs, maxDefaultTimeoutMs);
  }

  async transferLeadership(memberId?: number, options: CallOptions = {}): Promise<void> {
    const before = this.#leadership.leaderId;
    const reached = ({ leaderId }: Leadership) =>
      leaderId !== undefined && (memberId === undefined ? leaderId !== before : leaderId === memberId);
    if (memberId !== undefined && reached(this.#leadership)) return;
    const { members, incoming } = this.#configuration;
    if (memberId !== undefined && members.length > 0 && !incoming.includes(memberId))
      throw new ProposalError('refused', `member ${memberId} is not a voter; the voters are ${incoming.join(', ')}`);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const done = this.onLeadership((leadership) => reached(leadership) && resolve());
    const timeoutMs = options.timeoutMs ?? this.#defaultTimeoutMs;
    let begun = false;
    // Retry until the transfer completes: the target may lag briefly, or the leader may change.
    const ask = async () => {
      const answer = await this.#request((requestId) => ({ type: 'transfer', requestId, target: memberId ?? 0 }));
      if (answer.type !== 'transfer-begun') reject(new ProposalError('stopped', 'this member has stopped'));
      else begun ||= answer.begun;
    };
    const repeat = setInterval(() => void ask().catch(reject), transferRepeatMs);
    const late = () =>
      begun
        ? new ProposalError('unknown', `the leadership transfer did not complete within ${timeoutMs} ms`)
        : new ProposalError(
            'refused',
            'no leader is known, or the intended successor is unreachable, stalled or not caught up',
          );
    const timer = setTimeout(() => reject(late()), timeoutMs);
    const abort = () => reject(new ProposalError('unknown', 'the caller cancelled the request'));
    options.signal?.addEventListener('abort', abort, { once: true });
    try {
      await ask();
      await promise;
    } finally {
      clearInterval(repeat);
      clearTimeout(timer);
      options.signal?.removeEventListener('abort', abort);
      done();
    }
  }

  members(): readonly RaftMember[] {
    const { members, learners } = this.#configuration;
    return members.map((member) => ({
      ...peerOf(member),
      learner: learners.includes(member.id),
      ...(member.promote && { promote: true }),
    }));
  }

  onMembers(listener: (members: readonly RaftMember[]) => void): () => void {
    this.#memberListeners.add(listener);
    return () => this.#memberListeners.delete(listener);
  }

  async changeMembership(change: MembershipChange, options: CallOptions = {}): Promise<readonly RaftMember[]> {
    const { timeoutMs = this.#defaultTimeoutMs } = options;
    const untilMs = performance.now() + timeoutMs;
    // This resolves when the change's first entry is applied. From then on, any leader completes the change.
    await this.#propose('change', encodeChange(change), options);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const check = () => {
      const outcome = changeOutcome(change, this.#configuration);
      if (outcome === 'complete' || (this.#removed && leaves(change, this.#options.memberId))) resolve();
      else if (outcome === 'cancelled')
        reject(new ProposalError('refused', 'the new member was removed before it could replace the old member'));
      else if (this.#stopped)
        reject(new ProposalError('unknown', 'this member has stopped, but the membership change continues'));
    };
    const done = this.onMembers(check);
    const late = new ProposalError(
      'unknown',
      `the membership change did not complete within ${timeoutMs} ms, and continues in the background`,
    );
    const timer = setTimeout(() => reject(late), Math.max(0, untilMs - performance.now()));
    const abort = () =>
      reject(new ProposalError('unknown', 'the caller cancelled the request, but the membership change continues'));
    options.signal?.addEventListener('abort', abort, { once: true });
    try {
      check();
      await promise;
      return this.members();
    } finally {
      clearTimeout(timer);
      options.signal?.removeEventListener('abort', abort);
      done();
    }
  }

  refusePeers(removed: readonly RemovedPeer[], durationMs: number): void {
    if (!this.#stopped) this.#post({ type: 'refuse', removed, durationMs });
  }

  forget(index: number): Promise<void> {
    const forgotten = this.#forgetting.then(() => this.#forget(index));
    this.#forgetting = forgotten.catch(nothing);
    return forgotten;
  }

  async #forget(index: number): Promise<void> {
    for (let tries = 0; ; tries++) {
      const answer = await this.#request((requestId) => ({ type: 'forget', requestId, index }));
      if (answer.type !== 'forgotten') throw new ProposalError('stopped', 'this member has stopped');
      if (answer.ok) return;
      // The first failure usually means that no snapshot covers the index yet. Later failures usually mean a high write
      // rate, so wait before retrying.
      if (tries > 0) await new Promise((resolve) => setTimeout(resolve, forgetRepeatMs));
      while (this.#snapshot) await this.#snapshot;
      if (this.#maySnapshot() && this.#appliedIndex >= index) await this.#takeSnapshot();
    }
  }

  #adoptConfiguration(configuration: Configuration): void {
    this.#configuration = configuration;
    this.#removed = false;
    this.#notifyMembers();
  }

  #notifyMembers(): void {
    const members = this.members();
    for (const listener of this.#memberListeners) listener(members);
  }

  async stop({ downgradeLog = false }: StopOptions = {}): Promise<void> {
    if (this.#stopped) return;
    const exited = new Promise<void>((resolve) => this.#worker.once('exit', () => resolve()));
    this.#end(new ProposalError('stopped', 'this member was stopped'));
    this.#post({ type: 'stop', downgradeLog });
    const hung = setTimeout(() => {
      this.#logger.warn({ stopTimeoutMs }, 'the Raft thread did not stop in time; terminating it');
      this.#worker
        .terminate()
        .catch((error: Error) => this.#logger.error({ err: error }, 'cannot terminate the Raft thread'));
    }, stopTimeoutMs);
    await exited;
    clearTimeout(hung);
  }

  // --- from the Raft thread ---

  #orFatal(work: () => void): void {
    try {
      work();
    } catch (error) {
      this.#fatal(error as Error);
    }
  }

  #receive(message: FromWorker): void {
    if (this.#deferredMessages && message.type !== 'ping') {
      this.#deferredMessages.push(message);
      return;
    }
    switch (message.type) {
      case 'opened':
        this.#startTarget = message.commitIndex;
        this.#configuration = message.configuration;
        this.#restore(message.snapshot);
        break;
      case 'listening':
        this.#listening = true;
        this.#checkStarted();
        break;
      case 'committed':
        this.#apply(decodePack(new Uint8Array(message.pack)));
        break;
      case 'restore':
        this.#restore(message.snapshot);
        break;
      case 'failed':
        for (const { sequence, code, message: text } of message.failures)
          this.#settle(sequence)?.reject(new ProposalError(code, text));
        break;
      case 'reads-ready':
        for (const requestId of message.requestIds) {
          const batch = this.#reads.get(requestId);
          if (batch) batch.index = message.index;
        }
        this.#resolveReads();
        break;
      case 'reads-failed':
        for (const requestId of message.requestIds)
          this.#rejectReads(requestId, new ProposalError('no-leader', message.message));
        break;
      case 'leadership':
        this.#reported = { term: message.term, leaderId: message.leaderId };
        this.#updateLeadership();
        break;
      case 'removed':
        this.#removed = true;
        this.#notifyMembers();
        break;
      case 'transfer-begun':
      case 'forgotten':
      case 'status':
        this.#responseHandlers.get(message.requestId)?.(message);
        this.#responseHandlers.delete(message.requestId);
        break;
      case 'log':
        this.#logger[message.level](message.fields, message.message);
        break;
      case 'ping':
        this.#health = message.health ?? this.#health;
        this.#post({
          type: 'pong',
          stateBytes: this.#snapshotSchedule.stateBytes,
          heapBytes: this.#options.heapBytes?.(),
        });
        break;
    }
  }

  #apply(entries: readonly Entry[]): void {
    if (this.#stopped) return;
    const settled: { sequence: number; result: Result }[] = [];
    let configuration = this.#configuration;
    let count = 0;
    let bytes = 0;
    while (count < entries.length && bytes < portionBytes) {
      const entry = entries[count++]!;
      const { index, term, kind, command, origin, sequence } = entry;
      const plainBytes = kind === 'command' ? this.#stateMachine.bytesOf?.(command) : undefined;
      bytes += Math.max(encodedBytes(entry), plainBytes ?? 0);
      if (kind === 'configuration') configuration = decodeConfiguration(command);
      const result = this.#stateMachine.apply({ index, term, command: kind === 'command' ? command : noCommand });
      if (origin === this.#origin) settled.push({ sequence, result });
      this.#appliedIndex = index;
      this.#appliedTerm = term;
    }
    if (count < entries.length) this.#applyNextTurn(entries.slice(count));
    this.#snapshotSchedule.applied(count, bytes);
    this.#stateMachine.applied(this.#appliedIndex);
    for (const { sequence, result } of settled) this.#settle(sequence)?.resolve(result);
    if (configuration !== this.#configuration) this.#adoptConfiguration(configuration);
    this.#reportApplied(bytes);
    this.#resolveReads();
    this.#updateLeadership();
    this.#checkStarted();
    this.#maybeSnapshot();
  }

  #applyNextTurn(entries: readonly Entry[]): void {
    const behind: FromWorker[] = [];
    this.#deferredMessages = behind;
    setImmediate(() => {
      this.#deferredMessages = undefined;
      this.#orFatal(() => this.#apply(entries));
      for (const message of behind) this.#orFatal(() => this.#receive(message));
    });
  }

  /** Each message wakes the Raft thread, so progress is reported in batches. */
  #reportApplied(bytes: number): void {
    this.#unreportedBytes += bytes;
    if (++this.#unreportedBatches < reportEveryBatches && this.#unreportedBytes < reportEveryBytes) return;
    this.#unreportedBatches = 0;
    this.#unreportedBytes = 0;
    this.#post({ type: 'applied', index: this.#appliedIndex });
  }

  #restore(snapshot: SnapshotMeta): void {
    const restored = async () => {
      if (snapshot.index > 0) {
        const chunks = readSnapshot(snapshotPath(this.#options.dataDir, snapshot), snapshot);
        await this.#stateMachine.restore(this.#measured(chunks), snapshot.index);
        this.#logger.info({ index: snapshot.index, term: snapshot.term }, 'restored from a snapshot');
      }
      this.#appliedIndex = snapshot.index;
      this.#appliedTerm = snapshot.term;
      if (snapshot.configuration) this.#adoptConfiguration(snapshot.configuration);
      this.#snapshotSchedule.restart();
      this.#post({ type: 'restored', index: snapshot.index });
      this.#resolveReads();
      this.#updateLeadership();
      this.#checkStarted();
    };
    // A second snapshot may arrive while the first is being read, so restores are serialized.
    this.#restores = this.#restores.then(restored).catch((error: Error) => this.#fatal(error));
  }

  // --- helpers ---

  #post(message: ToWorker, transfer: ArrayBuffer[] = []): void {
    this.#worker.postMessage(message, transfer);
  }

  #request(build: (requestId: number) => ToWorker): Promise<FromWorker> {
    if (this.#stopped) return Promise.reject(new ProposalError('stopped', 'this member has stopped'));
    const requestId = ++this.#requestId;
    return new Promise((resolve) => {
      this.#responseHandlers.set(requestId, resolve);
      this.#post(build(requestId));
    });
  }

  #refuseProposal(command: Uint8Array, options: CallOptions): ProposalError | undefined {
    if (this.#stopped) return new ProposalError('stopped', 'this member has stopped');
    if (options.signal?.aborted) return new ProposalError('refused', 'the caller cancelled the request');
    const full =
      this.#proposals.size >= maxInflightProposals || this.#proposalBytes + command.length > maxInflightBytes;
    return full ? new ProposalError('overloaded', 'too many writes are in progress; try again later') : undefined;
  }

  #flushProposals(): void {
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    if (outgoing.length === 0 || this.#stopped) return;
    const pack = encodePack(outgoing.map(({ proposed }) => proposed)).buffer;
    this.#post({ type: 'propose', pack, timeoutsMs: outgoing.map(({ timeoutMs }) => timeoutMs) }, [pack]);
  }

  #settle(sequence: number): Waiter<Result> | undefined {
    const waiter = this.#proposals.get(sequence);
    if (!waiter) return undefined;
    this.#proposals.delete(sequence);
    this.#proposalBytes -= waiter.bytes;
    waiter.forget();
    return waiter;
  }

  #openReadBatch(timeoutMs: number): ReadBatch {
    if (!this.#openRead) {
      this.#openRead = { requestId: ++this.#requestId, timeoutMs };
      this.#reads.set(this.#openRead.requestId, { waiters: new Set(), index: undefined });
      queueMicrotask(() => {
        const open = this.#openRead!;
        this.#openRead = undefined;
        if (!this.#stopped) this.#post({ type: 'read', ...open });
      });
    }
    this.#openRead.timeoutMs = Math.max(this.#openRead.timeoutMs, timeoutMs);
    return this.#reads.get(this.#openRead.requestId)!;
  }

  #resolveReads(): void {
    for (const [requestId, { waiters, index }] of this.#reads) {
      if (index === undefined || index > this.#appliedIndex) continue;
      this.#reads.delete(requestId);
      this.#readCount -= waiters.size;
      for (const waiter of waiters) {
        waiter.forget();
        waiter.resolve();
      }
    }
  }

  #rejectReads(requestId: number, error: ProposalError): void {
    const batch = this.#reads.get(requestId);
    if (!batch) return;
    this.#reads.delete(requestId);
    this.#readCount -= batch.waiters.size;
    for (const waiter of batch.waiters) {
      waiter.forget();
      waiter.reject(error);
    }
  }

  #updateLeadership(): void {
    const { term, leaderId } = this.#reported;
    const isLeader = leaderId === this.#options.memberId && this.#appliedTerm === term;
    const next: Leadership = { term, leaderId: leaderId === 0 ? undefined : leaderId, isLeader };
    const { term: oldTerm, leaderId: oldLeaderId, isLeader: wasLeader } = this.#leadership;
    if (oldTerm === term && oldLeaderId === next.leaderId && wasLeader === isLeader) return;
    if (oldLeaderId !== next.leaderId) this.#leaderChangedMs = performance.now();
    this.#leadership = next;
    for (const listener of this.#listeners) listener(next);
  }

  #checkStarted(): void {
    if (this.#listening && this.#appliedIndex >= this.#startTarget) this.#resolveStarted();
  }

  #maybeSnapshot(): void {
    if (this.#snapshotSchedule.due && !this.#snapshot && this.#maySnapshot()) void this.#takeSnapshot();
  }

  /**
   * Whether a snapshot may be taken. A joining member must first apply a configuration; otherwise its snapshot would
   * lack the membership, and so would any member that restored it.
   */
  #maySnapshot(): boolean {
    return !this.#stopped && this.#configuration.members.length > 0;
  }

  /** The caller must ensure that no other snapshot is in progress. */
  #takeSnapshot(): Promise<void> {
    this.#snapshotSchedule.restart();
    const snapshot = { index: this.#appliedIndex, term: this.#appliedTerm, configuration: this.#configuration };
    // The state machine captures its state now, even though the chunks are read later.
    const chunks = this.#stateMachine.snapshot({ inTurn: true });
    this.#snapshot = this.#writeSnapshot(snapshot, chunks).then(
      () => {
        this.#snapshot = undefined;
        if (!this.#stopped) this.#post({ type: 'snapshot-taken', snapshot });
      },
      (error: Error) =>
        this.#fatal(
          new Error(`writing the snapshot at index ${snapshot.index} failed: ${error.message}`, { cause: error }),
        ),
    );
    return this.#snapshot;
  }

  async #writeSnapshot(
    snapshot: SnapshotMeta,
    chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { dataDir, snapshotBytesPerSecond = defaultSnapshotBytesPerSecond } = this.#options;
    const writer = await SnapshotWriter.create(dataDir, snapshot, 'own');
    const pace = new SnapshotPace(snapshotBytesPerSecond, performance.now());
    try {
      for await (const chunk of this.#measured(chunks)) {
        await writer.write(chunk);
        const pauseMs = pace.wrote(chunk.length, performance.now(), this.#leaderChangedMs);
        if (pauseMs >= 1) await new Promise((resolve) => setTimeout(resolve, pauseMs));
      }
    } catch (error) {
      await writer.abort();
      throw error;
    }
    await writer.finish();
  }

  /** Passes the chunks through, and records the snapshot's total size at the end. */
  async *#measured(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      yield chunk;
    }
    this.#snapshotSchedule.measured(bytes);
  }

  #sweep(): void {
    const nowMs = performance.now();
    for (const [sequence, waiter] of this.#proposals)
      if (waiter.deadlineMs <= nowMs)
        this.#settle(sequence)?.reject(
          new ProposalError(
            'unknown',
            'the Raft thread is not responding, so it is unknown whether the write will take effect',
          ),
        );
    for (const { waiters } of this.#reads.values())
      for (const waiter of waiters) {
        if (waiter.deadlineMs > nowMs) continue;
        waiters.delete(waiter);
        this.#readCount--;
        waiter.forget();
        waiter.reject(
          new ProposalError(
            'no-leader',
            'this member could not confirm that its data is up to date before the read timed out',
          ),
        );
      }
    for (const [requestId, { waiters, index }] of this.#reads)
      if (waiters.size === 0 && index !== undefined) this.#reads.delete(requestId);
  }

  #end(error: ProposalError): void {
    this.#stopped = true;
    clearInterval(this.#sweeper);
    for (const sequence of [...this.#proposals.keys()]) this.#settle(sequence)?.reject(error);
    for (const requestId of [...this.#reads.keys()]) this.#rejectReads(requestId, error);
    for (const answer of this.#responseHandlers.values()) answer({ type: 'ping' });
    this.#responseHandlers.clear();
    this.#reported = { ...this.#reported, leaderId: 0 };
    this.#updateLeadership();
    this.#notifyMembers();
  }

  #fatal(error: Error): void {
    if (this.#stopped) return;
    this.#rejectStarted(error);
    this.#end(new ProposalError('stopped', `Raft has failed on this member: ${error.message}`));
    if (!this.#listening) {
      // The member is not listening yet, so the error only rejects startRaftNode.
      this.#worker
        .terminate()
        .catch((cause: Error) => this.#logger.error({ err: cause }, 'cannot terminate the Raft thread'));
      return;
    }
    this.#onFatal(error);
  }
}
