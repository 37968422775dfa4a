/** Repeats a task until a signal aborts. */
import type { Clock } from '../clock.ts';
import { sleep } from './sleep.ts';

export interface PeriodicOptions {
  /** The pause between the end of one run and the start of the next, so runs never overlap. */
  readonly intervalMs: number;
  readonly signal: AbortSignal;
  readonly clock?: Clock | undefined;
  /** Pauses before the first run too. Otherwise the first run starts at once. */
  readonly waitsFirst?: boolean | undefined;
}

/**
 * Resolves once the signal has aborted and the current run has finished.
 * @throws what `task` throws, which ends the repetition. A task that must go on handles its own errors.
 */
export async function runPeriodically(options: PeriodicOptions, task: () => Promise<void>): Promise<void> {
  const { intervalMs, signal, clock } = options;
  if (options.waitsFirst) await sleep(intervalMs, { clock, signal });
  while (!signal.aborted) {
    await task();
    await sleep(intervalMs, { clock, signal });
  }
}
