import { expect, it } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { InformerHandler } from '../../client/informer.ts';
import { CreateWindow } from './create-window.ts';

function start() {
  let onAdd = () => {};
  const pods = {
    revision: 0,
    attach: async ({ add }: InformerHandler<Pod>) => {
      onAdd = () => add?.({});
      return true;
    },
  };
  const woken: string[] = [];
  const window = new CreateWindow(pods, (owner) => woken.push(owner), 100);
  const create = (count: number, revision: number) =>
    window.track(count, async () => [{ status: 'fulfilled', value: { metadata: { resourceVersion: `${revision}` } } }]);
  const see = (revision: number) => {
    pods.revision = revision;
    onAdd();
  };
  return { window, woken, create, see };
}

it('delays large create requests until the cache shows earlier pods, and admits small ones', async () => {
  const { window, woken, create, see } = start();
  await create(100, 7);
  expect([window.admits('large', 50), window.admits('small', 3)]).toEqual([false, true]);
  see(6);
  expect(woken).toEqual([]);
  see(7);
  expect([woken, window.admits('large', 50)]).toEqual([['large'], true]);
});

it('wakes waiting owners in order, until the free capacity is used up', async () => {
  const { window, woken, create, see } = start();
  await create(100, 1);
  for (const owner of ['a', 'b', 'c', 'a']) window.admits(owner, 60);
  see(1);
  expect(woken).toEqual(['a', 'b']);
});

it('frees the capacity of a failed create', async () => {
  const { window, woken } = start();
  const failing = window.track(100, () => Promise.reject(new Error('no quorum')));
  expect(window.admits('next', 50)).toBe(false);
  await expect(failing).rejects.toThrow('no quorum');
  expect(woken).toEqual(['next']);
});
