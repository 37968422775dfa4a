/** Runs seeds and tests mutants in worker threads. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { type Mutant, patchOf } from './mutants/mutant.ts';
import type { Task } from './worker.ts';
import type { RunResult } from './world.ts';

export class ClusterThread {
  readonly #worker: Worker;

  /** Loads the product with the patches of all `mutants`, so that a task can enable any of them. */
  constructor(mutants: readonly Mutant[] = []) {
    // Enlarges the young generation, because a run allocates many short-lived objects.
    const resourceLimits = { maxYoungGenerationSizeMb: 192 };
    const workerData = mutants.map(patchOf);
    this.#worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData, resourceLimits });
  }

  async run(task: Task): Promise<RunResult> {
    this.#worker.postMessage(task);
    const [result] = await once(this.#worker, 'message');
    return result;
  }

  /**
   * Returns mutants that make this seed fail when enabled alone. Most seeds detect no mutant, so all are enabled
   * together first, and the group is halved only if that run fails. A mutant that others in its group mask is missed.
   */
  async hunt(mutants: readonly string[], seed: number): Promise<Map<string, RunResult>> {
    const result = await this.run({ seed, mutants });
    if (result.failure === undefined) return new Map();
    if (mutants.length === 1) return new Map([[mutants[0]!, result]]);
    const half = mutants.length >> 1;
    return new Map([
      ...(await this.hunt(mutants.slice(0, half), seed)),
      ...(await this.hunt(mutants.slice(half), seed)),
    ]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.terminate();
  }
}

/** Hands `items` to at most `threads` threads, one item at a time, until `work` returns false. */
export async function inThreads<T>(
  items: readonly T[],
  { threads, mutants }: { readonly threads: number; readonly mutants: readonly Mutant[] },
  work: (thread: ClusterThread, item: T) => Promise<boolean>,
): Promise<void> {
  let next = 0;
  const serve = async () => {
    await using thread = new ClusterThread(mutants);
    while (next < items.length) if (!(await work(thread, items[next++]!))) next = items.length;
  };
  await Promise.all(Array.from({ length: Math.min(threads, items.length) }, serve));
}
