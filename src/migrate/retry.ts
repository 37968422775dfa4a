import { ApiError, type StatusReason } from '../api/status.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';

/** The maximum number of attempts. The delays between them add up to several seconds, to outlast a leader election. */
const maxAttempts = 8;
const passing: readonly StatusReason[] = [
  'ServiceUnavailable',
  'ServerTimeout',
  'Timeout',
  'TooManyRequests',
  'Conflict',
];

/** Retries an idempotent step after transient failures. */
export async function retrying<T>(step: () => Promise<T>, alsoIf?: (error: ApiError) => boolean): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      const isTransient = error instanceof ApiError && (passing.includes(error.reason) || alsoIf?.(error));
      if (!isTransient || attempt === maxAttempts) throw error;
      await sleep(backoffMs(attempt, 50, 4_000));
    }
  }
}
