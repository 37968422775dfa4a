/**
 * Replays a filled cache, in time slices, to handlers that were added late. Each object goes to all handlers at once,
 * because memory access dominates the cost of iterating over a large cache.
 *
 * Changes to an object that has not been replayed yet are not forwarded: the replay will deliver its latest state.
 */
import { Slices } from '../lib/async/time-slices.ts';

export class Replay<Handler> {
  readonly handlers: Handler[] = [];
  readonly #shown = new Set<string>();

  hasShown(key: string): boolean {
    return this.#shown.has(key);
  }

  /** Forgets a deleted object. If it is created again, it goes to the end of the cache, where the replay finds it. */
  forget(key: string): void {
    this.#shown.delete(key);
  }

  /**
   * Calls `show` for each key until it returns false. `keys` must be a live iterator. `done` is called in the same
   * event loop turn in which the iteration ends, so no change is missed in between.
   */
  async run(keys: Iterable<string>, show: (key: string) => boolean, done: () => void): Promise<void> {
    const slices = new Slices();
    for (const key of keys) {
      this.#shown.add(key);
      if (!show(key)) break;
      if (slices.due) await slices.next();
    }
    done();
  }
}
