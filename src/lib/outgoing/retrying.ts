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
  for (let attempt = 1, pauseMs = policy.firstPauseMs; ; attempt++, pauseMs *= factor) {
    try {
      return await run();
    } catch (error) {
      if (attempt >= attempts || signal?.aborted || !isPassing(error)) throw error;
      await pause(pauseMs, signal);
      if (signal?.aborted) throw error;
    }
  }
}

function pause(pauseMs: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, pauseMs);
    signal?.addEventListener('abort', end, { once: true });
  });
}
