/**
 * Batches linearizable reads, so that those of one event loop turn share one confirmation from the leader. If no
 * confirmation is pending, one is requested without waiting for the end of the turn.
 */
import type { Store } from '../../store/types.ts';

type Waiting = (error: unknown) => void;

export class ReadGate {
  readonly #store: Pick<Store, 'linearizable'>;
  #waiting: Waiting[] = [];
  /** The number of pending confirmations. */
  #pending = 0;

  constructor(store: Pick<Store, 'linearizable'>) {
    this.#store = store;
  }

  /**
   * Calls back once this replica has every write that was acknowledged before this call, or with an error if it cannot
   * confirm that.
   */
  enter(then: Waiting): void {
    if (this.#waiting.push(then) > 1) return;
    // Reads that arrive before the confirmation is requested share it.
    if (this.#pending === 0) queueMicrotask(this.#confirm);
    else setImmediate(this.#confirm);
  }

  readonly #confirm = (): void => {
    const asked = this.#waiting;
    this.#waiting = [];
    this.#pending++;
    this.#store.linearizable().then(
      () => {
        this.#pending--;
        for (const one of asked) one(undefined);
      },
      (error: unknown) => {
        this.#pending--;
        for (const one of asked) one(error);
      },
    );
  };
}
