/**
 * A deduplicating queue of keys. Only one worker processes a key at a time. A key that is added during processing is
 * requeued once afterwards, and a key that is already waiting is not added again. Memory is therefore bounded by the
 * number of keys, and level-based reconcilers miss nothing.
 */

import { backoffMs } from '../lib/async/backoff.ts';
import { type Clock, systemClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { observeQueue, type QueueMetrics } from './work-queue-metrics.ts';

/**
 * The longest delay that Node.js timers support; a longer one fires immediately. Longer delays are capped to this
 * value, and the reconciler then requeues the key.
 */
const maxTimerMs = 2 ** 31 - 1;

export interface WorkQueueOptions {
  readonly clock?: Clock | undefined;
  /** First delay after a failure; doubles with each failure in a row. */
  readonly baseDelayMs?: number | undefined;
  readonly maxDelayMs?: number | undefined;
}

export class WorkQueue {
  readonly #clock: Clock;
  readonly #baseDelayMs: number;
  readonly #maxDelayMs: number;
  /** The waiting keys, each with the time at which it was added. */
  readonly #waiting = new Map<string, number>();
  readonly #active = new Set<string>();
  readonly #again = new Set<string>();
  readonly #failures = new Map<string, number>();
  readonly #timers = new Map<string, { atMs: number; cancel: () => void }>();
  readonly #takers: ((key: string | undefined) => void)[] = [];
  #metrics: Pick<QueueMetrics, 'adds' | 'waits'> | undefined;
  #closed = false;

  constructor(options: WorkQueueOptions = {}) {
    this.#clock = options.clock ?? systemClock;
    this.#baseDelayMs = options.baseDelayMs ?? 5;
    this.#maxDelayMs = options.maxDelayMs ?? 60_000;
  }

  /** The number of queued keys, including those requeued during processing. Delayed keys do not count. */
  get length(): number {
    return this.#waiting.size + this.#again.size;
  }

  add(key: string): void {
    if (this.#closed) return;
    if (this.#active.has(key)) {
      this.#again.add(key);
      return;
    }
    if (this.#waiting.has(key)) return;
    this.#metrics?.adds.add();
    const taker = this.#takers.shift();
    if (!taker) {
      this.#waiting.set(key, performance.now());
      return;
    }
    this.#metrics?.waits.observe(0);
    this.#active.add(key);
    taker(key);
  }

  /** Adds the key after `delayMs`. If it is already scheduled for an earlier time, that time stays. */
  addAfter(key: string, delayMs: number): void {
    if (this.#closed) return;
    if (delayMs <= 0) {
      this.add(key);
      return;
    }
    const waitMs = Math.min(delayMs, maxTimerMs);
    const atMs = this.#clock.monotonicMs() + waitMs;
    const timer = this.#timers.get(key);
    if (timer && timer.atMs <= atMs) return;
    timer?.cancel();
    const cancel = this.#clock.setTimer(waitMs, () => {
      this.#timers.delete(key);
      this.add(key);
    });
    this.#timers.set(key, { atMs, cancel });
  }

  /** Adds the key after its back-off, which grows until {@link forget}. */
  addRateLimited(key: string): void {
    const failures = this.#failures.get(key) ?? 0;
    this.#failures.set(key, failures + 1);
    this.addAfter(key, backoffMs(failures, this.#baseDelayMs, this.#maxDelayMs));
  }

  forget(key: string): void {
    this.#failures.delete(key);
  }

  /** The number of keys that are ready for a worker. */
  get depth(): number {
    return this.#waiting.size;
  }

  /**
   * Resolves to the next key, or to undefined once the queue is closed. The caller must pass each key to {@link done}.
   */
  take(): Promise<string | undefined> {
    if (this.#closed) return Promise.resolve(undefined);
    for (const [key, sinceMs] of this.#waiting) {
      this.#metrics?.waits.observe((performance.now() - sinceMs) / 1000);
      this.#waiting.delete(key);
      this.#active.add(key);
      return Promise.resolve(key);
    }
    return new Promise((resolve) => this.#takers.push(resolve));
  }

  done(key: string): void {
    this.#active.delete(key);
    if (this.#again.delete(key)) this.add(key);
  }

  /** Starts recording metrics, and counts the keys that are already waiting as adds. */
  countIn(metrics: Pick<QueueMetrics, 'adds' | 'waits'>): void {
    metrics.adds.add(this.#waiting.size);
    this.#metrics = metrics;
  }

  /** Discards all waiting and delayed keys. Pending `take` calls resolve to undefined. */
  close(): void {
    this.#closed = true;
    for (const { cancel } of this.#timers.values()) cancel();
    this.#timers.clear();
    this.#waiting.clear();
    this.#again.clear();
    for (const taker of this.#takers.splice(0)) taker(undefined);
  }
}

/** Lets a reconciler request another call after a delay, even if nothing changes. */
export interface ReconcileResult {
  readonly requeueAfterMs?: number | undefined;
  /** True if the reconciler attempted no work, so the backoff from earlier failures is not reset. */
  readonly isPostponed?: boolean | undefined;
}

export type Reconcile = (key: string, signal: AbortSignal) => Promise<ReconcileResult | undefined>;

/**
 * Processes the queue with `count` workers until the signal aborts. A failed key is retried with backoff. Never
 * rejects.
 */
export async function runWorkers(
  queue: WorkQueue,
  count: number,
  reconcile: Reconcile,
  signal: AbortSignal,
  logger?: Logger,
): Promise<void> {
  const close = () => queue.close();
  signal.addEventListener('abort', close, { once: true });
  if (signal.aborted) close();
  const observed = observeQueue(queue, logger);
  queue.countIn(observed);
  const work = async (): Promise<void> => {
    for (let key = await queue.take(); key !== undefined; key = await queue.take()) {
      const startedMs = performance.now();
      try {
        const result = await reconcile(key, signal);
        if (!result?.isPostponed) queue.forget(key);
        if (result?.requeueAfterMs !== undefined) queue.addAfter(key, result.requeueAfterMs);
      } catch (error) {
        if (!signal.aborted) {
          logger?.debug({ key, err: error }, 'reconcile failed, will retry');
          queue.addRateLimited(key);
          observed.retries.add();
        }
      } finally {
        observed.work.observe((performance.now() - startedMs) / 1000);
        queue.done(key);
      }
    }
  };
  await Promise.all(Array.from({ length: count }, work));
  observed.end();
  signal.removeEventListener('abort', close);
}
