import { sleep } from '../../lib/async/sleep.ts';
import { CliError } from '../cli-error.ts';
import type { Progress } from '../progress.ts';

const pollMs = 200;
/** After this long, the reason for waiting is printed. */
const silentMs = 5_000;

export interface Waiting {
  /** Returns the reason to keep waiting, or undefined once everything is healthy. */
  reason(): Promise<string | undefined>;
  readonly timeoutMs: number;
  /** The point that the upgrade had reached, for the error message `the upgrade stopped WHEN: REASON`. */
  readonly when: string;
  /** Tells the user where to find details. */
  readonly advice: string;
}

/** @throws CliError that says where it stopped and what to do */
export async function waitUntilWell({ reason, timeoutMs, when, advice }: Waiting, progress: Progress): Promise<void> {
  const startedMs = performance.now();
  let told: string | undefined;
  for (;;) {
    const now = await reason();
    if (now === undefined) return;
    const passedMs = performance.now() - startedMs;
    if (passedMs > timeoutMs) {
      throw new CliError(
        `the upgrade stopped ${when}: ${now}. ${advice}. No further member was restarted. To continue, fix the problem and run "trimast upgrade" again; ` +
          'to roll back, install the earlier version on the machines that run the new one, then run "trimast upgrade"',
      );
    }
    if (passedMs > silentMs && now !== told) progress.line(`           waiting: ${now}`);
    if (passedMs > silentMs) told = now;
    await sleep(pollMs);
  }
}
