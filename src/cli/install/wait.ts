/** Polls for a condition, and reports the last reason on a timeout. */

import { cpus } from 'node:os';
import { poll } from '../../lib/async/poll.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { CliError, describeError } from '../cli-error.ts';

const quickPollMs = 100;
/** After this time, polls are rarer, because they take CPU time from the service that is starting. */
const quickPhaseMs = 10_000;
const slowPollMs = 1_000;
/** A host is busy if less than this share of one CPU is idle. Waiting for a disk does not count as idle. */
const minIdleShare = 0.1;
/** The most timeouts that a busy host gets. */
const maxRounds = 5;

export interface WaitingHost {
  readonly clock: Clock;
  /** The idle time since boot, summed over all CPUs. */
  idleMs(): number;
  note(text: string): void;
}

const thisHost: WaitingHost = {
  clock: systemClock,
  idleMs: () => cpus().reduce((sum, { times }) => sum + times.idle, 0),
  note: (text) => process.stderr.write(`trimast: ${text}\n`),
};

/**
 * `probe` returns undefined, or throws with the reason, until the condition holds. If the host was busy throughout the
 * timeout, the service may only be slow, so the timeout starts again.
 * @throws CliError with the text that `failure` builds from the last reason and the sum of the timeouts
 */
export async function waitFor<T>(
  probe: () => Promise<T | undefined>,
  timeoutMs: number,
  failure: (reason: string, waitedSeconds: number) => string | Promise<string>,
  { clock, idleMs, note }: WaitingHost = thisHost,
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
  const startMs = clock.monotonicMs();
  const pollUntil = (elapsedMs: number, intervalMs: number) =>
    poll(attempt, { clock, intervalMs, timeoutMs: startMs + elapsedMs - clock.monotonicMs() });
  let idleBeforeMs = idleMs();
  let result = await pollUntil(Math.min(quickPhaseMs, timeoutMs), quickPollMs);
  for (let round = 1; result === undefined; round++) {
    result = await pollUntil(round * timeoutMs, slowPollMs);
    if (result !== undefined) break;
    const waitedSeconds = (round * timeoutMs) / 1000;
    const isBusy = idleMs() - idleBeforeMs < minIdleShare * timeoutMs;
    if (!isBusy || round === maxRounds) throw new CliError(await failure(reason, waitedSeconds));
    note(`still waiting after ${waitedSeconds} s, because this host's CPUs or disks are busy: ${reason}`);
    idleBeforeMs = idleMs();
  }
  return result;
}
