import { expect, test } from 'vitest';
import { ListMemory } from './list-memory.ts';

/** Requests memory for named lists, and records which have started or were rejected. */
function asker(memory: ListMemory) {
  const begun = new Map<string, () => void>();
  const refused: string[] = [];
  const ask = async (name: string, bytes: number, signal?: AbortSignal) => {
    memory.take(bytes, signal).then(
      (release) => begun.set(name, release),
      (error: { code: number }) => refused.push(`${name} ${error.code}`),
    );
    await new Promise(setImmediate);
  };
  return { ask, begun, refused };
}

test('lists start in arrival order as memory becomes available', async () => {
  const { ask, begun } = asker(new ListMemory(100));
  await ask('a', 60);
  await ask('b', 50);
  await ask('c', 10);
  // List c would fit, but letting it go first could starve the larger list b.
  expect([...begun.keys()]).toEqual(['a']);
  begun.get('a')!();
  await new Promise(setImmediate);
  expect([...begun.keys()]).toEqual(['a', 'b', 'c']);
});

test('a list that exceeds the whole budget runs alone', async () => {
  const { ask, begun } = asker(new ListMemory(100));
  await ask('a', 1);
  await ask('huge', 1_000);
  await ask('b', 1);
  expect([...begun.keys()]).toEqual(['a']);
  begun.get('a')!();
  await new Promise(setImmediate);
  expect([...begun.keys()]).toEqual(['a', 'huge']);
  begun.get('huge')!();
  await new Promise(setImmediate);
  expect([...begun.keys()]).toEqual(['a', 'huge', 'b']);
});

test('cancelling a waiting list rejects it with 429 and lets the next list start', async () => {
  const { ask, begun, refused } = asker(new ListMemory(100));
  const gone = new AbortController();
  await ask('a', 60);
  await ask('b', 50, gone.signal);
  await ask('c', 40);
  gone.abort();
  await new Promise(setImmediate);
  expect([...begun.keys()]).toEqual(['a', 'c']);
  expect(refused).toEqual(['b 429']);
});
