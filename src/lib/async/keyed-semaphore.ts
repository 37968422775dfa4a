import { Semaphore } from './semaphore.ts';

/** For each key one piece of work at a time, or as many as are said; those of other keys go on beside it. */
export class KeyedSemaphore {
  readonly #turns = new Map<string, { readonly turns: Semaphore; users: number }>();
  readonly #atOnce: number;

  constructor(atOnce = 1) {
    this.#atOnce = atOnce;
  }

  /** @throws what `work` throws, or the signal's reason when it aborts before the turn has come */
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
