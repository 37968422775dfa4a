import { nextBackoffMs } from '../async/backoff.ts';
import { sleep } from '../async/sleep.ts';

export interface RetryPolicy {
  /** The total number of attempts, including the first. */
  readonly attempts: number;
  readonly firstPauseMs: number;
  /** The factor by which each pause grows. */
  readonly factor: number;
  /** Whether the error is transient. */
  readonly isPassing: (error: unknown) => boolean;
  /** Aborting this signal prevents further attempts. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Retries `run` after transient errors.
 *
 * @throws the error of the last attempt
 */
export async function retrying<T>(policy: RetryPolicy, run: () => Promise<T>): Promise<T> {
  const { attempts, factor, isPassing, signal } = policy;
  let pauseMs = policy.firstPauseMs;
  for (let attempt = 1; ; attempt++) {
    try {
      return await run();
    } catch (error) {
      if (attempt >= attempts || signal?.aborted || !isPassing(error)) throw error;
      await sleep(pauseMs, { signal });
      pauseMs = nextBackoffMs(pauseMs, Number.POSITIVE_INFINITY, factor);
      if (signal?.aborted) throw error;
    }
  }
}
