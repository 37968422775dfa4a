/**
 * The leader's view of one follower.
 *
 * - `probe`: the point where the logs agree is unknown. One append is sent per append or heartbeat response.
 * - `replicate`: appends are pipelined up to the in-flight limit, and `next` advances on sending.
 * - `snapshot`: the follower needs compacted entries. No appends are sent until the transfer succeeds or fails.
 *
 * Invariant: `match` < `next`.
 */
import { Inflights } from './inflights.ts';

export type ProgressState = 'probe' | 'replicate' | 'snapshot';

export class Progress {
  state: ProgressState = 'probe';
  /** Highest index known to be on the follower's disk. */
  match = 0;
  /** Index of the next entry to send. */
  next: number;
  /** The highest commit index sent to the follower since the last change of `state`. */
  sentCommit = 0;
  /** The highest index whose commit a caller on the follower has asked to wait for. */
  expects = 0;
  /** In `snapshot`: the index of the snapshot being sent. */
  pendingSnapshot = 0;
  /** In `probe`: whether an append is in flight. */
  probeSent = false;
  /** False if the follower reports that its application or disk is stalled. */
  mayLead = true;
  /** The follower's expected duration of a synced write. */
  diskTicks = 0;
  /** How long the follower has been missing entries without acknowledging any. */
  waitingTicks = 0;
  /** The number of consecutive failed snapshot transfers, and the earliest tick for the next one. */
  failedSnapshots = 0;
  nextSnapshotTick = 0;
  /** The tick of the follower's last message. A new leader initializes it to the tick of its election. */
  heardTick = Number.NEGATIVE_INFINITY;
  readonly inflights: Inflights;
  /** The current replication round (section 4.2.1). It started at tick `since`, when the log ended at `end`. */
  #round = { end: 0, since: 0 };
  /**
   * The tick since which every round has finished within the limit or at the end of the log. Undefined while the
   * follower does not count as caught up.
   */
  #caughtUpSince: number | undefined;

  constructor(next: number, maxInflightMessages: number, maxInflightBytes: number) {
    this.next = next;
    this.inflights = new Inflights(maxInflightMessages, maxInflightBytes);
  }

  becomeProbe(): void {
    this.next = Math.max(this.match + 1, this.state === 'snapshot' ? this.pendingSnapshot + 1 : 0);
    this.#become('probe');
  }

  becomeReplicate(): void {
    this.#become('replicate');
    this.next = this.match + 1;
  }

  /**
   * Records the end of a snapshot transfer. After failures, the delay before the next transfer grows exponentially from
   * `baseTicks` to 32 times that, with jitter.
   */
  snapshotEnded(ok: boolean, nowTick: number, baseTicks: number, random: number): void {
    const factor = 2 ** Math.min(this.failedSnapshots, 5);
    this.failedSnapshots = ok ? 0 : this.failedSnapshots + 1;
    this.nextSnapshotTick = ok ? 0 : nowTick + Math.ceil(baseTicks * factor * (0.5 + random));
  }

  becomeSnapshot(index: number): void {
    this.#become('snapshot');
    this.pendingSnapshot = index;
    this.next = index + 1;
  }

  #become(state: ProgressState): void {
    this.state = state;
    this.pendingSnapshot = 0;
    this.probeSent = false;
    this.inflights.reset();
    // The commit index sent earlier may have been lost.
    this.sentCommit = 0;
  }

  /**
   * Called after an acknowledgement. If the follower has completed the current replication round, updates its caught-up
   * state and starts the next round.
   */
  noteRound(lastIndex: number, nowTick: number, limitTicks: number): void {
    if (this.match < this.#round.end) return;
    const quick = nowTick - this.#round.since <= limitTicks || this.match === lastIndex;
    if (!quick) this.#caughtUpSince = undefined;
    else this.#caughtUpSince ??= nowTick;
    this.#round = { end: lastIndex, since: nowTick };
  }

  /**
   * Returns how many ticks the follower has been caught up, or undefined if it is behind or silent for over
   * `limitTicks`.
   */
  caughtUpTicks(lastIndex: number, nowTick: number, limitTicks: number): number | undefined {
    if (this.state !== 'replicate' || nowTick - this.heardTick > limitTicks) this.#caughtUpSince = undefined;
    const waiting = this.match < Math.min(this.#round.end, lastIndex) && nowTick - this.#round.since > limitTicks;
    if (waiting) this.#caughtUpSince = undefined;
    return this.#caughtUpSince === undefined ? undefined : nowTick - this.#caughtUpSince;
  }

  paused(): boolean {
    switch (this.state) {
      case 'probe':
        return this.probeSent;
      case 'replicate':
        return this.inflights.full();
      case 'snapshot':
        return true;
    }
  }

  /** Records that an append with entries up to `lastIndex` was sent. */
  sent(lastIndex: number, bytes: number): void {
    if (this.state === 'replicate') {
      this.next = lastIndex + 1;
      this.inflights.add(lastIndex, bytes);
    } else {
      this.probeSent = true;
    }
  }

  /** Records that the follower acknowledged `index`. Returns false if the acknowledgement is stale. */
  maybeUpdate(index: number): boolean {
    this.next = Math.max(this.next, index + 1);
    if (index <= this.match) return false;
    this.waitingTicks = 0;
    this.match = index;
    this.probeSent = false;
    return true;
  }

  /**
   * Records that the follower rejected the append following index `rejected`; the logs agree up to `hint` at most.
   * Returns false if the rejection is stale.
   */
  maybeDecrease(rejected: number, hint: number): boolean {
    if (this.state === 'replicate') {
      if (rejected <= this.match) return false;
      this.next = this.match + 1;
      return true;
    }
    if (this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.probeSent = false;
    return true;
  }
}
