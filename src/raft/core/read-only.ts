/**
 * Linearizable reads without writing to the log (Raft dissertation, section 6.4). A read waits for a heartbeat round
 * that starts after it arrives. A quorum of responses proves that this member was still the leader when the read
 * arrived, so the commit index at that time is a safe read index. All reads queued before a round starts share that
 * round.
 */
export interface ReadRequest {
  /** The requester: a follower, or the leader itself. */
  readonly from: number;
  /** The requester's ID for the request. */
  readonly context: number;
  readonly index: number;
}

export class ReadOnly {
  /** Reads that wait for the next round. */
  #queued: ReadRequest[] = [];
  #rounds: { round: number; acks: Set<number>; requests: ReadRequest[] }[] = [];
  /** The number of the latest round. Heartbeats carry it as their context. */
  round = 0;

  get queuedCount(): number {
    return this.#queued.length;
  }

  get pending(): number {
    return this.#queued.length + this.#rounds.reduce((sum, round) => sum + round.requests.length, 0);
  }

  add(request: ReadRequest): void {
    this.#queued.push(request);
  }

  /** Starts a round for the queued reads. Returns false if there are none. */
  begin(selfId: number): boolean {
    if (this.#queued.length === 0) return false;
    this.round++;
    this.#rounds.push({ round: this.round, acks: new Set([selfId]), requests: this.#queued });
    this.#queued = [];
    return true;
  }

  /** Records that `from` acknowledged `round`, which covers all earlier rounds. Returns the reads that are now safe. */
  acknowledge(from: number, round: number, isQuorum: (acks: ReadonlySet<number>) => boolean): readonly ReadRequest[] {
    let done = -1;
    for (let position = 0; position < this.#rounds.length; position++) {
      const waiting = this.#rounds[position]!;
      if (waiting.round > round) break;
      waiting.acks.add(from);
      if (isQuorum(waiting.acks)) done = position;
    }
    if (done < 0) return [];
    return this.#rounds.splice(0, done + 1).flatMap((finished) => finished.requests);
  }
}
