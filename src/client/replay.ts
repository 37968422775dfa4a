/**
 * Shows a filled cache to late handlers in time slices. All handlers see an object in one go, because a pass over a large
 * cache is dominated by fetching the objects from memory.
 *
 * A change of an object that was not shown yet is not passed on: the replay reaches the object in its latest state.
 */
import { Slices } from '../lib/async/time-slices.ts';

export class Replay<Handler> {
  readonly handlers: Handler[] = [];
  readonly #shown = new Set<string>();

  hasShown(key: string): boolean {
    return this.#shown.has(key);
  }

  /** An object that is created again under this key goes to the end of the cache, where the replay finds it. */
  forget(key: string): void {
    this.#shown.delete(key);
  }

  /** `keys` must be a live iterator. `done` is called in the same turn as the last `show`, so no change falls between. */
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
