/** A worker thread that loads the product once and then runs one seed per message. */
import { enableCompileCache, flushCompileCache } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';
import { assert } from '../../src/lib/assert.ts';
import type { Patch } from '../runtime/hooks.ts';
import { installClusterGlobals, releaseSignals } from './runtime/globals.ts';
import { installClusterHooks } from './runtime/hooks.ts';
import type { RunOptions, RunResult } from './world.ts';

export interface Task extends RunOptions {
  readonly seed: number;
  /** The names of the mutants to enable. This thread must have loaded their patches. */
  readonly mutants?: readonly string[];
}

assert(parentPort, 'sim/cluster/worker.ts runs only as a worker thread');
const port = parentPort;
enableCompileCache();
installClusterGlobals();
installClusterHooks(workerData as readonly Patch[]);
const { World } = await import('./world.ts');
flushCompileCache();

/**
 * The first unhandled rejection of the current run. It fails the run, because it would terminate a real process.
 * Node.js reports it only after the run.
 */
let rejection: string | undefined;
process.on('unhandledRejection', (reason) => {
  rejection ??= `unhandled rejection: ${(reason as Error)?.stack ?? String(reason)}`;
});

port.on('message', ({ seed, mutants, ...options }: Task) => {
  rejection = undefined;
  Object.assign(globalThis, { activeMutants: new Set(mutants) });
  const result = new World(seed, options).run();
  releaseSignals();
  setImmediate(() => port.postMessage({ ...result, failure: result.failure ?? rejection } satisfies RunResult));
});
