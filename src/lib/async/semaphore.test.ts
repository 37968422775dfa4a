import { expect, it } from 'vitest';
import { Semaphore } from './semaphore.ts';

const tick = () => new Promise((resolve) => setImmediate(resolve));

it('Semaphore limits concurrency, keeps order, and skips aborted waiters', async () => {
  const turns = new Semaphore(2);
  const begun: string[] = [];
  const ends = new Map<string, () => void>();
  const start = (name: string, signal?: AbortSignal) =>
    turns.run(() => {
      begun.push(name);
      return new Promise<void>((resolve) => ends.set(name, resolve));
    }, signal);
  const abort = new AbortController();
  const all = [start('a'), start('b'), start('c', abort.signal), start('d'), start('e')];
  const refused = expect(all[2]).rejects.toThrow('no time left');
  await tick();
  expect(begun).toEqual(['a', 'b']);
  abort.abort(new Error('no time left'));
  await refused;
  ends.get('b')!();
  await tick();
  expect(begun).toEqual(['a', 'b', 'd']);
  ends.get('a')!();
  ends.get('d')!();
  await tick();
  expect(begun).toEqual(['a', 'b', 'd', 'e']);
  ends.get('e')!();
  await Promise.all([all[0], all[1], all[3], all[4]]);
  await expect(turns.run(() => Promise.reject(new Error('failed')))).rejects.toThrow('failed');
  expect(await turns.run(async () => 1)).toBe(1);
  expect(await turns.run(async () => 2)).toBe(2);
});
