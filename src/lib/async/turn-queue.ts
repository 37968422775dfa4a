/**
 * Bounds the work that independent callers start in one turn of the event loop, so that heartbeats, health checks and
 * timers still run during a burst of requests:
 *
 * ```ts
 * await turnQueue.enter(user);
 * work();
 * ```
 *
 * The first few callers of a turn proceed at once. The rest wait, and are released one at a time until the turn's time
 * budget is spent. Flows are served round-robin, so one flow's backlog does not block another. Order is kept within a
 * flow. Callers bound the queue: each entry is a request or message that was already admitted.
 *
 * For one long loop, use `Slices`.
 */
import { TimeBudget } from './time-budget.ts';

/**
 * Callers proceed without waiting until their total cost in one event loop turn reaches this, provided that nobody is
 * queued.
 */
const freeCostPerTurn = 32;
const shortestBudgetMs = 10;

interface Waiter {
  readonly resume: () => void;
  readonly signal: AbortSignal | undefined;
}

export class TurnQueue {
  /** The waiting flows, in the order in which they will be served. */
  readonly #flows = new Map<string, Set<Waiter>>();
  readonly #budget = new TimeBudget(shortestBudgetMs);
  #cost = 0;
  #isScheduled = false;

  /**
   * Returns a promise to wait for, or undefined if the caller may proceed at once. `cost` is roughly the number of
   * objects that the caller will handle. A caller whose `signal` has aborted is released without using up a turn of its
   * flow, and must then do nothing.
   */
  enter(flow: string, cost = 1, signal?: AbortSignal): Promise<void> | undefined {
    const isFree = this.#cost < freeCostPerTurn && this.#flows.size === 0;
    this.#cost += cost;
    this.#schedule();
    if (isFree) return undefined;
    return new Promise((resume) => {
      this.#flows.set(flow, (this.#flows.get(flow) ?? new Set()).add({ resume, signal }));
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    const scheduledMs = performance.now();
    setImmediate(() => {
      if (this.#flows.size > 0) this.#budget.begin(performance.now() - scheduledMs);
      this.#release();
    });
  }

  #release(): void {
    const [next] = this.#flows;
    if (!next || this.#budget.isSpent) {
      this.#cost = 0;
      this.#isScheduled = false;
      if (next) this.#schedule();
      return;
    }
    const [flow, waiting] = next;
    for (const waiter of waiting) {
      waiting.delete(waiter);
      waiter.resume();
      if (!waiter.signal?.aborted) break;
    }
    this.#flows.delete(flow);
    if (waiting.size > 0) this.#flows.set(flow, waiting);
    this.#cost = freeCostPerTurn;
    // A `nextTick` scheduled from a microtask runs after all microtasks, so the caller's work up to its first I/O or
    // timer is charged to the budget first.
    queueMicrotask(() => process.nextTick(() => this.#release()));
  }
}

/** The queue of this thread. */
export const turnQueue = new TurnQueue();
