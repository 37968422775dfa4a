/**
 * Tracks the time that a task may use in one event loop turn: as long as other work has just occupied the thread,
 * between a given minimum and `longestMs`.
 *  At the upper bound the thread is overloaded, and the budget counts CPU time. On a host that is short of CPU, a
 *  single preemption would otherwise use up the budget and starve the task.
 */

const longestMs = 50;
/** The limit of an overloaded thread's budget in elapsed time, however little CPU the thread gets. */
const longestElapsedMs = 250;

export class TimeBudget {
  readonly #shortestMs: number;
  #endMs = 0;
  #latestEndMs = 0;
  #endCpuMs = 0;

  constructor(shortestMs: number) {
    this.#shortestMs = shortestMs;
  }

  /** Starts a new budget. `waitedMs` is how long other work has occupied the thread. */
  begin(waitedMs: number): void {
    const nowMs = performance.now();
    const isOverloaded = waitedMs >= longestMs;
    this.#endMs = nowMs + Math.min(longestMs, Math.max(this.#shortestMs, waitedMs));
    this.#latestEndMs = isOverloaded ? nowMs + longestElapsedMs : this.#endMs;
    if (isOverloaded) this.#endCpuMs = cpuMs() + longestMs;
  }

  get isSpent(): boolean {
    const nowMs = performance.now();
    if (nowMs < this.#endMs) return false;
    if (this.#endMs >= this.#latestEndMs) return true;
    const leftMs = this.#endCpuMs - cpuMs();
    if (leftMs < 1) this.#latestEndMs = this.#endMs;
    else this.#endMs = Math.min(nowMs + leftMs, this.#latestEndMs);
    return nowMs >= this.#endMs;
  }
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}
