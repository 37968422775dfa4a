import { flushCompileCache } from 'node:module';
import { keepMallocTrimmed } from '../lib/runtime-tuning/malloc-trim.ts';

/** Long enough for everything that a start loads to have been loaded. */
const delayMs = 5_000;
/** By then the other threads have let go of their compiled code, too. */
const trimDelayMs = 10_000;

/**
 * For long-running processes. Writes Node's compile cache, which speeds up the next start and frees what was read from
 * it; Node.js does so itself only on a clean exit. After that, free memory is regularly returned to the system, with a
 * call of `collect` before.
 */
export function tidyUpAfterStart(collect?: () => void): void {
  setTimeout(() => flushCompileCache(), delayMs).unref();
  setTimeout(() => keepMallocTrimmed(collect), trimDelayMs).unref();
}
