import { setTimeout as delay } from 'node:timers/promises';

/** Long enough for the remaining masters to elect a leader. */
const defaultWait = { tries: 10, pauseMs: 1_000 };

/**
 * For a change whose reply may be lost by the change itself, as when a master is removed through itself.
 *
 * @throws the error of `change`, unless `isDone` confirms it after all
 */
export async function settleOutcome(
  change: () => Promise<unknown>,
  isDone: () => Promise<boolean>,
  { tries, pauseMs } = defaultWait,
): Promise<void> {
  try {
    await change();
  } catch (error) {
    for (let left = tries; !(await isDone()); left--) {
      if (left <= 1) throw error;
      await delay(pauseMs);
    }
  }
}
