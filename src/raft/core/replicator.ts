/**
 * The leader's side of replication (Raft dissertation, 3.5 and 10.2.1): it tracks each follower's progress and decides
 * what to send next. Appends are pipelined within count and byte limits. After a rejection, the leader skips back by
 * whole terms.
 */
import { assert } from '../../lib/assert.ts';
import type { LeaderHost } from './leader-host.ts';
import { entryBytes } from './log.ts';
import { Progress } from './progress.ts';
import { allMembers } from './quorum.ts';
import { completeHost, type ReleasedHost } from './released-host.ts';
import type { Configuration, Entry, Message } from './types.ts';

export class Replicator {
  readonly #host: LeaderHost;
  readonly #term: number;
  readonly #progress = new Map<number, Progress>();
  /** All members except the leader. */
  others: readonly (readonly [id: number, progress: Progress])[] = [];
  /** Whether there may be unsent entries or commit updates. */
  wanted = false;
  /** All followers must be sent the commit index up to here without delay. */
  #announcedCommit = 0;

  constructor(host: LeaderHost | ReleasedHost, term: number, configuration: Configuration) {
    this.#host = completeHost(host);
    this.#term = term;
    this.addMissing(configuration);
    // Treat every member as active for the first election timeout.
    for (const progress of this.#progress.values()) progress.heardTick = host.now();
  }

  get(id: number): Progress | undefined {
    return this.#progress.get(id);
  }

  match(id: number): number {
    return this.#progress.get(id)?.match ?? 0;
  }

  isActive(id: number): boolean {
    if (id === this.#host.id) return true;
    const progress = this.#progress.get(id);
    return progress !== undefined && this.#host.now() - progress.heardTick <= this.#host.electionTicks()[1];
  }

  tick(): void {
    const last = this.#host.log.lastIndex();
    for (const [, progress] of this.others)
      progress.waitingTicks = progress.match < last ? progress.waitingTicks + 1 : 0;
  }

  /**
   * Returns how many ticks replicating an entry to a healthy follower may take: the maximum election timeout plus three
   * synced writes of `diskTicks` each (capped at `maxDiskTicks`).
   */
  roundTicks(diskTicks: number): number {
    return this.#host.electionTicks()[1] + 3 * Math.min(diskTicks, this.#host.limits.maxDiskTicks);
  }

  /**
   * Returns the time within which a follower must complete a replication round to count as caught up. The allowance for
   * its disk is limited to the latency of the leader's disk.
   */
  catchUpTicks({ diskTicks }: Progress): number {
    return this.roundTicks(Math.min(diskTicks, this.#host.diskTicks()));
  }

  isStalled({ waitingTicks, diskTicks }: Progress): boolean {
    return waitingTicks > this.#host.limits.stallTicks + this.roundTicks(diskTicks);
  }

  addMissing(configuration: Configuration): void {
    const { maxInflightMessages, maxInflightBytes } = this.#host.limits;
    for (const id of allMembers(configuration))
      if (!this.#progress.has(id))
        this.#progress.set(id, new Progress(this.#host.log.lastIndex() + 1, maxInflightMessages, maxInflightBytes));
    this.#listOthers();
  }

  /** Drops the progress of followers that are no longer in the configuration. */
  dropOthers(configuration: Configuration): void {
    // Every member has a progress entry, so equal counts mean that no member was removed.
    if (this.#progress.size === configuration.members.length) return;
    const staying = new Set([this.#host.id, ...allMembers(configuration)]);
    for (const id of this.#progress.keys()) if (!staying.has(id)) this.#progress.delete(id);
    this.#listOthers();
  }

  #listOthers(): void {
    this.others = [...this.#progress].filter(([id]) => id !== this.#host.id);
  }

  broadcastHeartbeat(context: number, roundTripTicks: number): void {
    const { log, roundTrips } = this.#host;
    const now = this.#host.now();
    for (const [to, progress] of this.others) {
      const rejectHint = Math.max(roundTripTicks, roundTrips.of(to) ?? 0);
      const commit = Math.min(progress.match, log.committed);
      const logTerm = log.term(commit) ?? 0;
      const reject = this.isStalled(progress);
      this.#host.send({
        type: 'heartbeat',
        to,
        term: this.#term,
        commit,
        logTerm,
        context,
        index: now,
        reject,
        rejectHint,
      });
      // If this heartbeat is lost, the next one repeats the commit index.
      if (this.#host.limits.lazyCommit) progress.sentCommit = Math.max(progress.sentCommit, commit);
    }
  }

  handleHeartbeatResponse({ from, index: sentTick, rejectHint }: Message, progress: Progress): void {
    progress.diskTicks = rejectHint;
    this.#host.roundTrips.record(from, this.#host.now() - sentTick);
    progress.probeSent = false;
    if (progress.state === 'replicate' && progress.inflights.full()) progress.inflights.freeFirst();
    // Sends an append to a follower that is behind or being probed. Even an empty one reveals a lost append, because
    // the follower rejects it.
    if (progress.match < this.#host.log.lastIndex() || progress.state === 'probe')
      this.sendAppend(from, progress, true);
    else progress.noteRound(progress.match, this.#host.now(), this.catchUpTicks(progress));
  }

  handleAppendRefusal({ from, index, rejectHint, logTerm }: Message, progress: Progress): void {
    const hint = this.#host.log.conflictIndex(rejectHint, logTerm).index;
    if (!progress.maybeDecrease(index, hint)) return;
    if (progress.state === 'replicate') progress.becomeProbe();
    this.sendAppend(from, progress, true);
  }

  /** Returns whether the follower's match index advanced. */
  handleAppendResponse({ index }: Message, progress: Progress): boolean {
    const { log } = this.#host;
    if (index > log.lastIndex()) return false;
    const moved = progress.maybeUpdate(index);
    if (progress.state === 'probe' && progress.match === index && index > 0) progress.becomeReplicate();
    else if (!moved) return false;
    else if (progress.state === 'replicate') progress.inflights.freeTo(index);
    else if (progress.state === 'snapshot' && progress.match + 1 >= log.firstIndex()) progress.becomeReplicate();
    progress.noteRound(log.lastIndex(), this.#host.now(), this.catchUpTicks(progress));
    this.wanted = true;
    return moved;
  }

  /** Records the outcome of a snapshot transfer to `to`. */
  reportSnapshot(to: number, ok: boolean): void {
    const progress = this.#progress.get(to);
    if (progress?.state !== 'snapshot') return;
    progress.snapshotEnded(ok, this.#host.now(), this.#host.electionTicks()[0], this.#host.random());
    if (!ok) progress.pendingSnapshot = 0;
    progress.becomeProbe();
    // Wait for the follower's acknowledgement, or a heartbeat response, before the next append.
    progress.probeSent = true;
  }

  /** Moves a follower from `replicate` back to `probe`, because messages to it may have been lost. */
  reportUnreachable(to: number): void {
    const progress = this.#progress.get(to);
    if (progress?.state === 'replicate') progress.becomeProbe();
  }

  /**
   * Called when member `id` connects. It may have restarted from a rolled-back disk, so its acknowledgements beyond the
   * commit index are discarded. Those up to the commit index still count, because a starting member learns what is
   * committed before it votes (introduction.ts).
   */
  met(id: number): void {
    const progress = this.#progress.get(id);
    if (!progress || progress.match <= this.#host.log.committed) return;
    progress.match = this.#host.log.committed;
    if (progress.state === 'replicate') progress.becomeProbe();
    this.wanted = true;
  }

  /** Returns the lowest index that an active follower still needs. */
  neededIndex(): number {
    let needed = Number.POSITIVE_INFINITY;
    for (const [id, { match }] of this.others) if (this.isActive(id)) needed = Math.min(needed, match + 1);
    return needed;
  }

  /** Records that a caller on the follower waits for `index` to be committed and applied. */
  expect(id: number, index: number): void {
    const progress = this.#progress.get(id);
    if (!progress) return;
    progress.expects = Math.max(progress.expects, index);
    this.wanted = true;
  }

  tellCommit(index: number): void {
    this.#announcedCommit = Math.max(this.#announcedCommit, index);
    this.wanted = true;
  }

  /** Whether some follower in the `replicate` state was sent entries up to `index` but not yet their commit index. */
  isCommitUntold(index: number): boolean {
    for (const [, { state, sentCommit, next }] of this.others)
      if (state === 'replicate' && sentCommit < Math.min(index, next - 1)) return true;
    return false;
  }

  /** Whether a commit-only update may wait to be piggybacked on the next entries. */
  #canDeferCommit({ state, sentCommit, expects }: Progress): boolean {
    return (
      this.#host.limits.lazyCommit && state === 'replicate' && Math.max(this.#announcedCommit, expects) <= sentCommit
    );
  }

  /**
   * Sends each follower as many entries as its in-flight window allows. Runs once per `ready`, so that the entries of
   * one event loop turn are batched.
   */
  flush(): void {
    if (!this.wanted) return;
    this.wanted = false;
    for (const [id, progress] of this.others) while (this.sendAppend(id, progress, false));
  }

  /**
   * Sends the next append, or a snapshot if the entries are compacted, unless the follower is paused. Returns whether a
   * message was sent. With `evenEmpty`, an append is sent even if it carries nothing new.
   */
  sendAppend(to: number, progress: Progress, evenEmpty: boolean): boolean {
    if (progress.paused()) return false;
    const { log, limits } = this.#host;
    const index = progress.next - 1;
    if (!evenEmpty && index === log.lastIndex() && log.committed <= progress.sentCommit) return false;
    const logTerm = log.term(index);
    const entries = log.entries(progress.next, limits.maxMessageBytes);
    if (logTerm === undefined || entries === undefined) return this.#sendSnapshot(to, progress);
    const last = index + entries.length;
    const commit = Math.min(log.committed, last);
    if (entries.length === 0 && !evenEmpty && (commit <= progress.sentCommit || this.#canDeferCommit(progress)))
      return false;
    this.#host.send({ type: 'append', to, term: this.#term, index, logTerm, entries, commit: log.committed });
    progress.sentCommit = Math.max(progress.sentCommit, commit);
    if (entries.length > 0 || progress.state === 'probe') progress.sent(last, totalBytes(entries));
    return true;
  }

  #sendSnapshot(to: number, progress: Progress): boolean {
    // No snapshot is sent during the backoff after a failure, or to an inactive follower, which would only hold the
    // transfer open.
    if (!this.isActive(to) || this.#host.now() < progress.nextSnapshotTick) return false;
    const { log } = this.#host;
    const snapshot = log.snapshot();
    assert(snapshot.index > 0, 'the log was compacted without a snapshot', { firstIndex: log.firstIndex() });
    progress.becomeSnapshot(snapshot.index);
    this.#host.send({ type: 'snapshot', to, term: this.#term, snapshot });
    return true;
  }
}

export function totalBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}
