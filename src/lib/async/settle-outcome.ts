import { sleep } from './sleep.ts';

/** The default wait, about 9 s, gives the remaining masters time to elect a leader. */
const defaultWait = { tries: 10, pauseMs: 1_000 };

/**
 * Makes a change that may cause its own reply to be lost, such as removing the master that serves the request. If
 * `change` fails, it polls `isDone`.
 *
 * @throws the error of `change`, unless `isDone` confirms that the change took effect. An error of `isDone` is passed
 * on.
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
      await sleep(pauseMs);
    }
  }
}
