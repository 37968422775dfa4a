/** Polls for a condition, and reports the last reason on a timeout. */
import { CliError, describeError } from '../cli-error.ts';

const pollMs = 100;

/**
 * `probe` returns undefined, or throws with the reason, until the condition holds. @throws CliError with the text that
 * `failure` builds from the last reason
 */
export async function waitFor<T>(
  probe: () => Promise<T | undefined>,
  timeoutMs: number,
  failure: (reason: string) => string | Promise<string>,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    let reason = 'no status yet';
    try {
      const result = await probe();
      if (result !== undefined) return result;
    } catch (error) {
      reason = describeError(error);
    }
    if (performance.now() > deadlineMs) throw new CliError(await failure(reason));
    await new Promise((resolve) => setTimeout(resolve, pollMs));
  }
}
