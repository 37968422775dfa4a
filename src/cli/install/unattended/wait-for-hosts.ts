/** A wait for other hosts, with a stated time limit and with progress. */
import { sleep } from '../../../lib/async/sleep.ts';
import { CliError } from '../../cli-error.ts';
import type { Progress } from '../../progress.ts';
import { parseLife } from '../token-life.ts';
import { defaultWait, type SetupFile } from './setup-file.ts';

const pauseMs = 1_000;
/** An unchanged reason is printed this often. */
const repeatMs = 30_000;

export class Wait {
  readonly #what: string;
  readonly #limit: string;
  readonly #advice: string;
  readonly #progress: Pick<Progress, 'line' | 'done'>;
  readonly #deadlineMs: number;
  #printed: { readonly reason: string; readonly atMs: number } | undefined;

  /** `what` completes "Waiting for". `advice` ends the error after the time limit. */
  constructor(
    { wait = defaultWait }: Pick<SetupFile, 'wait'>,
    what: string,
    advice: string,
    progress: Pick<Progress, 'line' | 'done'>,
  ) {
    this.#what = what;
    this.#limit = wait;
    this.#advice = advice;
    this.#progress = progress;
    this.#deadlineMs = performance.now() + parseLife(wait)!;
    progress.line(`Waiting up to ${wait} ("wait" in the file) for ${what}.`);
  }

  /** Reports why the wait goes on, and pauses before the next attempt. @throws CliError after the time limit */
  async pause(reason: string): Promise<void> {
    const nowMs = performance.now();
    if (nowMs >= this.#deadlineMs)
      throw new CliError(`gave up after waiting ${this.#limit} for ${this.#what}: ${reason}. ${this.#advice}`);
    if (reason !== this.#printed?.reason || nowMs - this.#printed.atMs >= repeatMs) {
      this.#printed = { reason, atMs: nowMs };
      this.#progress.done(`... ${reason}`);
    }
    await sleep(pauseMs);
  }
}
