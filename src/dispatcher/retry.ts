/** Retries API requests after transient failures until they succeed, fail permanently, or the signal aborts. */
import { ApiError, isReason, type StatusReason } from '../api/status.ts';
import { backoffMs } from '../lib/async/backoff.ts';
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { retryBaseMs, retryMaxMs } from './limits.ts';

/** The permanent failures. Conflict is not one of them, because the next attempt reads the object again. */
const definite: ReadonlySet<StatusReason> = new Set<StatusReason>([
  'BadRequest',
  'Unauthorized',
  'Forbidden',
  'NotFound',
  'MethodNotAllowed',
  'NotAcceptable',
  'AlreadyExists',
  'Gone',
  'RequestEntityTooLarge',
  'UnsupportedMediaType',
  'Invalid',
]);

export function isDefinite(error: unknown): error is ApiError {
  return error instanceof ApiError && definite.has(error.reason);
}

export interface RetryOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/**
 * Calls `attempt` with the attempt number, starting at 0, until it succeeds or fails permanently.
 *
 * @throws the permanent failure, or the last failure once the signal has aborted
 */
export async function retry<T>(options: RetryOptions, attempt: (count: number) => Promise<T>): Promise<T> {
  for (let count = 0; ; count++) {
    try {
      return await attempt(count);
    } catch (error) {
      if (isDefinite(error) || options.signal.aborted) throw error;
      // Retry a first conflict without delay: the next attempt reads the new version.
      if (count === 0 && isReason(error, 'Conflict')) continue;
      options.logger.debug({ err: error, attempt: count }, 'an API request failed; will retry');
      await sleep(backoffMs(count, retryBaseMs, retryMaxMs), { clock: options.clock, signal: options.signal });
      if (options.signal.aborted) throw error;
    }
  }
}
