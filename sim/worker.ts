/**
 * A worker thread of the runner. It loads the product with the given patches, if any, and runs seeds until it is
 * terminated.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../src/lib/assert.ts';
import { installHooks, type Patch } from './runtime/hooks.ts';
import type { RunOptions, RunResult } from './world.ts';

export interface WorkerOptions {
  readonly patches: readonly Patch[];
}

export interface Task {
  readonly seeds: readonly number[];
  readonly options: RunOptions;
  /** Whether to end the task at the first seed that fails. */
  readonly stopAtFailure: boolean;
}

export type TaskResult = readonly RunResult[];

assert(parentPort, 'sim/worker.ts runs as a worker thread only');
const port = parentPort;
installHooks((workerData as WorkerOptions).patches);
const { runSeed } = await import('./world.ts');

port.on('message', ({ seeds, options, stopAtFailure }: Task) => {
  const results: RunResult[] = [];
  for (const seed of seeds) {
    const result = runSeed(seed, options);
    // Runs are deterministic, so a failed seed is repeated with tracing, and passing seeds do not pay for a trace.
    results.push(result.failure !== undefined && !options.trace ? runSeed(seed, { ...options, trace: true }) : result);
    if (result.failure !== undefined && stopAtFailure) break;
  }
  port.postMessage(results satisfies TaskResult);
});
