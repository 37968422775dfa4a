/**
 * Splits long work into time slices, and yields to the event loop between them:
 *
 * ```ts
 * const slices = new Slices();
 * for (const item of items) {
 *   work(item);
 *   if (slices.due) await slices.next();
 * }
 * ```
 *
 * All loops in a thread share one slice per event loop turn, so a request waits for one slice however many loops are
 * running. Every loop advances by at least one item per turn, and the loops alternate in using the rest of the slice.
 *
 * A slice lasts as long as the loops waited for it, within bounds. The loops therefore get up to half of a busy thread,
 * and cannot be starved by the requests that create their work.
 */
import { TimeBudget } from './time-budget.ts';

/** The length of a slice, unless other work occupied the thread for longer. */
const shortestSliceMs = 4;

const slice = new TimeBudget(shortestSliceMs);
let waiting: (() => void)[] = [];
let waitsSinceMs = 0;

function beginSlice(): void {
  const [last, ...others] = waiting;
  waiting = [];
  slice.begin(performance.now() - waitsSinceMs);
  for (const resume of others) resume();
  last!();
}

/** The number of loops with `isBacklog` that will resume in the next event loop turn. */
let backlogs = 0;

/**
 * Resolves in a later event loop turn, once no loop with `isBacklog` is waiting for its next slice, or after `mostMs`.
 * Callers use it to batch the output of these loops, because one message with many changes is much cheaper than a
 * message per change.
 */
export async function backlogsDone(mostMs: number): Promise<void> {
  const untilMs = performance.now() + mostMs;
  do await new Promise(setImmediate);
  while (backlogs > 0 && performance.now() < untilMs);
}

export class Slices {
  readonly #isBacklog: boolean;

  /** `isBacklog` makes {@link backlogsDone} wait for this loop. */
  constructor({ isBacklog = false } = {}) {
    this.#isBacklog = isBacklog;
  }

  get due(): boolean {
    return slice.isSpent;
  }

  /** Yields to the event loop, and resolves in the next slice. */
  next(): Promise<void> {
    const backlog = this.#isBacklog ? 1 : 0;
    backlogs += backlog;
    return new Promise<void>((resolve) => {
      const resume = () => {
        backlogs -= backlog;
        resolve();
      };
      waitsSinceMs = performance.now();
      if (waiting.push(resume) === 1) setImmediate(beginSlice);
    });
  }
}
