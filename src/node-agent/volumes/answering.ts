/**
 * Opening a file on an unreachable server blocks until the server is back, and all the agent's file I/O shares a few
 * threads. So a separate process first probes volumes that may be remote.
 */
import { runWithin, TimeoutError } from './run-within.ts';

const ANSWER_WITHIN_MS = 10_000;

/**
 * Checks that the directory's file system responds. @throws Error when it does not respond in time, or the check fails
 */
export async function expectAnswer(folder: string, withinMs = ANSWER_WITHIN_MS): Promise<void> {
  await runWithin(withinMs, 'stat', ['--file-system', '--format=%T', folder]).catch((error) => {
    if (!(error instanceof TimeoutError)) throw error;
    const problem = `the volume has not responded within ${withinMs / 1000} s: check that its server is running and reachable from this node`;
    throw new Error(problem, { cause: error });
  });
}
