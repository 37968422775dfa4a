import { flushCompileCache } from 'node:module';
import { keepMallocTrimmed } from '../lib/runtime-tuning/malloc-trim.ts';

/** Long enough for all modules of the startup to have loaded. */
const delayMs = 5_000;
/**
 * The delay before freed memory is first returned to the system. By then the other threads have released their compiled
 * code too.
 */
const trimDelayMs = 10_000;

/**
 * Frees startup memory in long-running processes. It writes Node's compile cache, which speeds up the next start and
 * releases the cache's memory; Node.js itself does so only on a clean exit. Afterwards it regularly calls `collect` and
 * returns free memory to the system.
 */
export function tidyUpAfterStart(collect?: () => void): void {
  setTimeout(() => flushCompileCache(), delayMs).unref();
  setTimeout(() => keepMallocTrimmed(collect), trimDelayMs).unref();
}
