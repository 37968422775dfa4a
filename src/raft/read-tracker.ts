/**
 * Tracks this process's read barriers. All reads that arrive while a read-index request is in flight share the next
 * request. An unanswered request is retried with a new context, which is always safe because reads change nothing.
 *
 * A response covers every read that was waiting when its request was sent, even if the request has since been retried.
 * Otherwise no read would complete when responses take longer than the retry interval.
 */
export interface PendingRead {
  readonly requestId: number;
  readonly deadlineMs: number;
}

/** A read, with the context of the first request that covers it. */
interface AskedRead {
  readonly read: PendingRead;
  readonly context: number;
}

export class ReadTracker {
  /** Starts at a different value in each process, so that a late response to a previous process is ignored. */
  #context: number;
  #queued: PendingRead[] = [];
  #asked: AskedRead[] = [];
  #repeatAtMs = 0;

  constructor(firstContext: number) {
    this.#context = firstContext;
  }

  add(read: PendingRead): void {
    this.#queued.push(read);
  }

  /** Sends a read-index request if one is due. `ask` returns false if no leader is known. */
  begin(nowMs: number, repeatAfterMs: number, ask: (context: number) => boolean): void {
    if (this.#asked.length > 0 && nowMs < this.#repeatAtMs) return;
    if (this.#asked.length === 0 && this.#queued.length === 0) return;
    const context = ++this.#context;
    if (!ask(context)) return;
    for (const read of this.#queued) this.#asked.push({ read, context });
    this.#queued = [];
    this.#repeatAtMs = nowMs + repeatAfterMs;
  }

  /** Makes the next {@link begin} retry at once, because the previous leader may never respond. */
  leaderChanged(): void {
    this.#repeatAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Removes and returns the reads covered by the response to `context`. */
  answered(context: number): readonly PendingRead[] {
    if (context > this.#context) return [];
    const safe = this.#asked.filter((asked) => asked.context <= context).map(({ read }) => read);
    if (safe.length > 0) this.#asked = this.#asked.filter((asked) => asked.context > context);
    return safe;
  }

  expire(nowMs: number): readonly PendingRead[] {
    const isLate = (read: PendingRead) => read.deadlineMs <= nowMs;
    const late = [...this.#queued, ...this.#asked.map(({ read }) => read)].filter(isLate);
    if (late.length === 0) return late;
    this.#queued = this.#queued.filter((read) => !isLate(read));
    this.#asked = this.#asked.filter(({ read }) => !isLate(read));
    return late;
  }
}
