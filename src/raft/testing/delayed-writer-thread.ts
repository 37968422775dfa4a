/** The real log writer thread, with random delays around its atomic operations and with spurious wake-ups. */
import { Prng } from '../../lib/prng.ts';

const prng = new Prng(1);
const { load, store, notify } = Atomics;

function delay(): void {
  if (!prng.chance(0.02)) return;
  const endMs = performance.now() + prng.float() * (prng.chance(0.01) ? 2 : 0.1);
  while (performance.now() < endMs);
}

function delayed<Args extends unknown[]>(operation: (...args: Args) => number): (...args: Args) => number {
  return (...args) => {
    delay();
    const result = operation(...args);
    delay();
    return result;
  };
}

Object.assign(Atomics, {
  load: delayed((words: Int32Array, index: number) => load(words, index)),
  notify: delayed((words: Int32Array, index: number) => notify(words, index)),
  store: delayed((words: Int32Array, index: number, value: number) => {
    if (prng.chance(0.05)) {
      notify(words, index);
      delay();
    }
    return store(words, index, value);
  }),
});
await import('../log-writer-thread.ts');
