/**
 * Cuts long work on the event loop into slices, between which everything else goes on:
 *
 * ```ts
 * const slices = new Slices();
 * for (const item of items) {
 *   work(item);
 *   if (slices.due) await slices.next();
 * }
 * ```
 *
 * All work of this kind in a thread shares one slice per turn: who asks for an answer waits for one slice, however many loops have something
 * long to do. In each turn every loop goes on by one item at least, and each is the first in its turn, who gets the rest of the slice.
 *
 * A slice is as long as the loops have waited for it. So they have half of a thread that is overloaded: requests bring them work, and must not starve them.
 */
import { TimeBudget } from './time-budget.ts';

/** As long as others wait for one slice, unless they keep the thread for longer themselves. */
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

/** Loops that are to go on in the next turn, of those whose results others gather. */
let backlogs = 0;

/**
 * Resolves in a later turn, when no backlog is being worked off any more, or after `mostMs`. For who passes on what such work brings: a message
 * with a hundred changes costs little more than one with a single change, and without a backlog nothing waits.
 */
export async function backlogsDone(mostMs: number): Promise<void> {
  const untilMs = performance.now() + mostMs;
  do await new Promise(setImmediate);
  while (backlogs > 0 && performance.now() < untilMs);
}

export class Slices {
  readonly #isBacklog: boolean;

  /** `isBacklog`: see {@link backlogsDone}. */
  constructor({ isBacklog = false } = {}) {
    this.#isBacklog = isBacklog;
  }

  get due(): boolean {
    return slice.isSpent;
  }

  /** Resolves when everything that was waiting had its turn. */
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
