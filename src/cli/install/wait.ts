/** Polls for a condition, and reports the last reason on a timeout. */

import { poll } from '../../lib/async/poll.ts';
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
  let reason = '';
  const attempt = async () => {
    reason = 'no status yet';
    try {
      return await probe();
    } catch (error) {
      reason = describeError(error);
      return undefined;
    }
  };
  const result = await poll(attempt, { intervalMs: pollMs, timeoutMs });
  if (result === undefined) throw new CliError(await failure(reason));
  return result;
}
