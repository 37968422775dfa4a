/** Waits for a condition by checking it repeatedly. */
import { type Clock, systemClock } from '../clock.ts';
import { sleep } from './sleep.ts';

export interface PollOptions {
  /** The pause between the end of one check and the start of the next. */
  readonly intervalMs: number;
  /** Without a timeout, only the condition or the signal ends the wait. A running check is not interrupted. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly clock?: Clock | undefined;
}

/**
 * Returns the first result of `probe` other than undefined, or undefined after the timeout or an abort. It gives up
 * only after a check, so it checks at least once, and again after a pause in which the time ran out.
 * @throws what `probe` throws
 */
export async function poll<T>(
  probe: () => T | undefined | Promise<T | undefined>,
  { intervalMs, timeoutMs = Number.POSITIVE_INFINITY, signal, clock = systemClock }: PollOptions,
): Promise<T | undefined> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const result = await probe();
    if (result !== undefined) return result;
    if (signal?.aborted || clock.monotonicMs() >= deadlineMs) return undefined;
    await sleep(intervalMs, { clock, signal });
  }
}

/** Like {@link poll}, for a condition. Returns whether it came to hold. */
export async function waitUntil(holds: () => boolean | Promise<boolean>, options: PollOptions): Promise<boolean> {
  return (await poll(async () => (await holds()) || undefined, options)) ?? false;
}
