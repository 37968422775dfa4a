/**
 * Batches committed entries for the application's thread. Each message wakes that thread, which on a small machine
 * takes CPU from the threads that acknowledge the next write. Entries that no caller waits for (other members'
 * proposals on a follower) are therefore batched when they follow each other closely. The first entry after a pause is
 * delivered at once, and none waits longer than {@link pauseMs}.
 */
import { entryBytes } from './core/log.ts';
import type { Entry } from './core/types.ts';

export const pauseMs = 2;
/**
 * The number of queued batches that triggers a delivery. It is low because the application's progress is measured per
 * delivery.
 */
export const maxWaitingBatches = 8;
const maxWaitingBytes = 256 << 10;

export interface CommittedOutboxOptions {
  readonly tell: (entries: readonly Entry[]) => void;
  /** Whether a caller waits for these entries. */
  readonly isAwaited: (entries: readonly Entry[]) => boolean;
  readonly nowMs: () => number;
  /** Runs the callback after `delayMs`. */
  readonly later: (callback: () => void, delayMs: number) => void;
}

export class CommittedOutbox {
  readonly #options: CommittedOutboxOptions;
  #waiting: (readonly Entry[])[] = [];
  #bytes = 0;
  #deliveredMs = Number.NEGATIVE_INFINITY;
  #flushScheduled = false;

  constructor(options: CommittedOutboxOptions) {
    this.#options = options;
  }

  add(entries: readonly Entry[]): void {
    const { isAwaited, nowMs, later } = this.#options;
    this.#waiting.push(entries);
    for (const entry of entries) this.#bytes += entryBytes(entry);
    const full = this.#waiting.length >= maxWaitingBatches || this.#bytes >= maxWaitingBytes;
    const waitMs = full || isAwaited(entries) ? 0 : pauseMs - (nowMs() - this.#deliveredMs);
    if (waitMs <= 0) this.flush();
    else if (!this.#flushScheduled) {
      this.#flushScheduled = true;
      later(() => {
        this.#flushScheduled = false;
        this.flush();
      }, waitMs);
    }
  }

  /** Must be called before sending any other message that depends on the queued entries. */
  flush(): void {
    if (this.#waiting.length === 0) return;
    const entries = this.#waiting.length === 1 ? this.#waiting[0]! : this.#waiting.flat();
    this.#waiting = [];
    this.#bytes = 0;
    this.#deliveredMs = this.#options.nowMs();
    this.#options.tell(entries);
  }
}
