/** Retries requests. Connections break when a master dies, and whenever the browser's network changes. */
import { Failure } from './call.ts';

const shortestPauseMs = 100;
const longestPauseMs = 5_000;

/**
 * Retries `ask` with backoff, and calls `onRetry` for each retryable failure.
 *
 * @throws the first error that is not retryable, or any error once `signal` is aborted
 */
export async function persist<T>(
  ask: () => Promise<T>,
  onRetry: (error: Error) => void = () => undefined,
  signal?: AbortSignal,
): Promise<T> {
  for (let pauseMs = shortestPauseMs; ; pauseMs = Math.min(2 * pauseMs, longestPauseMs)) {
    try {
      return await ask();
    } catch (error) {
      if (signal?.aborted || (error instanceof Failure && error.isFinal)) throw error;
      onRetry(error as Error);
    }
    await pause(pauseMs);
  }
}

/**
 * Retries until the server responds, with any status. Use it where even a 429 or 5xx may be a permanent rejection.
 *
 * @throws Failure
 */
export async function reach<T>(ask: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  const answer = await persist(() => ask().catch(failureOf), undefined, signal);
  if (answer instanceof Failure) throw answer;
  return answer;
}

function failureOf(error: unknown): Failure {
  if (error instanceof Failure) return error;
  throw error;
}

export const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
