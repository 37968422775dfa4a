import { expect, test } from 'vitest';
import type { Sandbox } from '../runtime/runtime.ts';
import { testSandbox } from '../testing/pods.ts';
import { firstHostIdKey, firstHostIdOf, UserIds } from './user-ids.ts';

const sandboxWith = (firstHostId: number) => testSandbox({ annotations: { [firstHostIdKey]: String(firstHostId) } });

test('a sandbox gets the first free ID range', async () => {
  const sandboxes = [sandboxWith(65_536), testSandbox(), sandboxWith(196_608)];
  const ids = new UserIds({ list: async () => ({ sandboxes, containers: [] }) });
  expect(await ids.give(async (first) => first)).toBe(131_072);
  expect(firstHostIdOf(sandboxes[0]!)).toBe(65_536);
  expect(firstHostIdOf(sandboxes[1]!)).toBeUndefined();
});

test('sandboxes created concurrently get different ranges, even if the runtime lists them late', async () => {
  const sandboxes: Sandbox[] = [];
  const list = async () => {
    const sandboxesThen = [...sandboxes];
    await new Promise((resolve) => setTimeout(resolve, 3));
    return { sandboxes: sandboxesThen, containers: [] };
  };
  const ids = new UserIds({ list });
  const make = (delayMs: number) =>
    ids.give(async (first) => {
      await new Promise((resolve) => setTimeout(resolve, delayMs));
      sandboxes.push(sandboxWith(first));
      return first;
    });
  const given = await Promise.all([0, 1, 2, 5, 0, 9, 0].map(make));
  expect(new Set(given).size).toBe(7);
});

test('a failed creation releases its range, and a failed listing does not block later calls', async () => {
  let isDown = true;
  const list = async () => {
    if (isDown) throw new Error('down');
    return { sandboxes: [], containers: [] };
  };
  const ids = new UserIds({ list });
  await expect(ids.give(async () => 0)).rejects.toThrow('down');
  isDown = false;
  await expect(ids.give(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(await ids.give(async (first) => first)).toBe(65_536);
});
