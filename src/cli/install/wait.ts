/** Waits for something that takes a while, and says why when it does not come. */
import { CliError, describeError } from '../cli-error.ts';

const pollMs = 100;

/** `probe` gives undefined while it is too early, or throws with what is in the way. @throws CliError with `failure` of the last reason */
export async function waitFor<T>(
  probe: () => Promise<T | undefined>,
  timeoutMs: number,
  failure: (reason: string) => string | Promise<string>,
): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  for (;;) {
    let reason = 'nothing is known of it yet';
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
