/** The released import path of the backoff and the sleep, which are in `src/lib/async`. */
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';

export { backoffMs } from '../lib/async/backoff.ts';

/** @deprecated Use `sleep` from `src/lib/async/sleep.ts`. */
export function delay(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
  return sleep(delayMs, { clock, signal });
}
