/** The jobs that run on this node, by ID. A job outlives the request, and the leader, that started it. */
import { ApiError } from '../../api/status.ts';
import type { JobAnswer } from '../../backup/volumes/jobs.ts';
import { sleep } from '../../lib/async/sleep.ts';

/** The maximum number of jobs that are running, queued, or have a result that was not fetched. */
const maxJobs = 1_000;
const defaultWaitMs = 4_000;
const maxMessageLength = 1_500;

export interface JobControl {
  readonly signal: AbortSignal;
  report(progress: string): void;
}

interface Entry {
  readonly abort: AbortController;
  readonly ended: Promise<unknown>;
  answer: JobAnswer;
}

export class JobTable {
  readonly #jobs = new Map<string, Entry>();
  readonly #waitMs: number;

  constructor(waitMs = defaultWaitMs) {
    this.#waitMs = waitMs;
  }

  /**
   * Starts the job unless it is known, and waits a while for it to finish. A job is forgotten once its result is
   * returned. If `left` has aborted, the caller is gone and the result is kept.
   */
  async follow(id: string, run: (control: JobControl) => Promise<object>, left: AbortSignal): Promise<JobAnswer> {
    const entry = this.#jobs.get(id) ?? this.#start(id, run);
    const waiting = new AbortController();
    await Promise.race([entry.ended, sleep(this.#waitMs, { signal: waiting.signal })]);
    waiting.abort();
    if (entry.answer.state !== 'running' && !left.aborted && this.#jobs.get(id) === entry) this.#jobs.delete(id);
    return entry.answer;
  }

  /** Aborts the job, and resolves when it has stopped. */
  async abort(id: string): Promise<void> {
    const entry = this.#jobs.get(id);
    entry?.abort.abort();
    await entry?.ended;
    this.#jobs.delete(id);
  }

  async abortAll(): Promise<void> {
    await Promise.all([...this.#jobs.keys()].map((id) => this.abort(id)));
  }

  #start(id: string, run: (control: JobControl) => Promise<object>): Entry {
    if (this.#jobs.size >= maxJobs) {
      const oldest = [...this.#jobs].find(([, { answer }]) => answer.state !== 'running');
      if (!oldest) throw new ApiError('TooManyRequests', `this node is at its limit of ${maxJobs} volume jobs`);
      this.#jobs.delete(oldest[0]);
    }
    const abort = new AbortController();
    const report = (progress: string) => {
      if (entry.answer.state === 'running') entry.answer = { state: 'running', progress };
    };
    const ended = Promise.resolve()
      .then(() => run({ signal: abort.signal, report }))
      .then(
        (result): JobAnswer => ({ state: 'done', result }),
        ({ message }: Error): JobAnswer => ({ state: 'failed', message: message.slice(0, maxMessageLength) }),
      )
      .then((answer) => {
        entry.answer = answer;
      });
    const entry: Entry = { abort, ended, answer: { state: 'running', progress: 'waiting for other jobs of the node' } };
    this.#jobs.set(id, entry);
    return entry;
  }
}

export function mibText(bytes: number): string {
  return `${Math.round(bytes / 2 ** 20)} MiB`;
}
