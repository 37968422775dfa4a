/**
 * Bounds the work that independent callers start in one turn of the event loop, so that heartbeats, health checks and
 * timers run in between however much is asked at once:
 *
 * ```ts
 * await turnQueue.enter(user);
 * work();
 * ```
 *
 * The first few callers of a turn go on at once. The rest wait, and are released one at a time until the turn's time
 * budget is spent. Flows take turns, so a large backlog of one does not hold up another. Within a flow, order is kept.
 * Callers bound the queue: each entry is a request or message that was already admitted.
 *
 * For one long loop, use `Slices`.
 */

/** The cost that passes per turn without waiting. */
const freeCostPerTurn = 32;
/** The budget is half of the time that the rest of the turn took, within these bounds. */
const minBudgetMs = 10;
const maxBudgetMs = 50;

export class TurnQueue {
  readonly #nowMs: () => number;
  /** In the order in which they are served next. */
  readonly #flows = new Map<string, Set<() => void>>();
  #cost = 0;
  #isScheduled = false;
  #scheduledMs = 0;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** Undefined: now. `cost` is roughly the number of objects that the caller is about to handle. */
  enter(flow: string, cost = 1): Promise<void> | undefined {
    const isFree = this.#cost < freeCostPerTurn && this.#flows.size === 0;
    this.#cost += cost;
    this.#schedule();
    if (isFree) return undefined;
    return new Promise((resolve) => {
      const waiting = this.#flows.get(flow);
      if (waiting) waiting.add(resolve);
      else this.#flows.set(flow, new Set([resolve]));
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduledMs = this.#nowMs();
    setImmediate(() => {
      const nowMs = this.#nowMs();
      this.#release(nowMs + Math.min(maxBudgetMs, Math.max(minBudgetMs, (nowMs - this.#scheduledMs) / 2)));
    });
  }

  #release(endMs: number): void {
    const [next] = this.#flows;
    if (!next || this.#nowMs() >= endMs) {
      this.#cost = 0;
      this.#isScheduled = false;
      if (next) this.#schedule();
      return;
    }
    const [flow, waiting] = next;
    const [resume] = waiting;
    waiting.delete(resume!);
    this.#flows.delete(flow);
    if (waiting.size > 0) this.#flows.set(flow, waiting);
    this.#cost = freeCostPerTurn;
    resume!();
    // A tick that a microtask asks for runs when no microtask is left, so the caller's work is on the clock by then.
    queueMicrotask(() => process.nextTick(() => this.#release(endMs)));
  }
}

/** The queue of this thread. */
export const turnQueue = new TurnQueue();
