import { Semaphore } from './semaphore.ts';

/**
 * A semaphore per key: runs up to `atOnce` tasks (default 1) concurrently for each key. Keys do not block each other.
 */
export class KeyedSemaphore {
  readonly #turns = new Map<string, { readonly turns: Semaphore; users: number }>();
  readonly #atOnce: number;

  constructor(atOnce = 1) {
    this.#atOnce = atOnce;
  }

  /** @throws the error of `work`, or the signal's reason if it aborts while the task is queued */
  async run<T>(key: string, work: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const entry = this.#turns.get(key) ?? { turns: new Semaphore(this.#atOnce), users: 0 };
    this.#turns.set(key, entry);
    entry.users++;
    try {
      return await entry.turns.run(work, signal);
    } finally {
      if (--entry.users === 0) this.#turns.delete(key);
    }
  }
}
