import { expect, test } from 'vitest';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import { ClusterLevel, levelKey } from './cluster-level.ts';
import { commonLevel, knownLevel } from './levels.ts';
import { keepRaisingLevel } from './raise-level.ts';
import { upgradeState } from './upgrade-state.ts';

const quiet = { info() {}, warn() {} } as never;

test('commonLevel returns the lowest feature level, or undefined while a master has not responded', () => {
  expect(commonLevel([1, 3, 2])).toBe(1);
  expect(commonLevel([1, 0])).toBe(0);
  expect(commonLevel([1, undefined])).toBeUndefined();
});

test("the cluster's feature level rises once every master supports it, and waiters are notified", async () => {
  const { store } = createMemoryStore();
  const level = new ClusterLevel(store);
  const end = new AbortController();
  const answers = [
    [undefined, knownLevel],
    [0, knownLevel],
    [knownLevel, knownLevel],
  ];
  const seen: number[] = [];
  const reached = level.reached(knownLevel, end.signal);
  await keepRaisingLevel(
    { term: 1, signal: end.signal },
    {
      level,
      logger: quiet,
      askOthers: async () => {
        seen.push(level.current);
        return answers.shift()!;
      },
    },
  );
  expect(seen).toEqual([0, 0, 0]);
  expect(level.current).toBe(knownLevel);
  expect(await reached).toBe(true);
});

test("a version that does not support the cluster's feature level refuses to start, and says what to do", async () => {
  const { store } = createMemoryStore();
  const level = new ClusterLevel(store);
  expect(() => level.check()).not.toThrow();
  await store.transact({ compare: [], success: [{ type: 'put', key: levelKey, value: Buffer.from('{"level":99}') }] });
  expect(() => level.check()).toThrow(/at level 99.*install the version that the other masters have/);
  await level.raise(1, 1);
  expect(level.current).toBe(99);
});

test('upgradeState waits for a new cluster to reach the feature level, but not if a master reports a lower one', async () => {
  const level = new ClusterLevel(createMemoryStore().store);
  const stateWith = (other: number | undefined, waitMs: number) =>
    upgradeState(knownLevel, { level, askOthers: async () => [other] }, waitMs);
  const forEverMs = 3_600_000;
  expect(await stateWith(knownLevel - 1, forEverMs).confirm()).toBe(false);
  expect(await stateWith(undefined, 1).confirm()).toBe(false);
  const starting = stateWith(undefined, forEverMs);
  const confirmed = starting.confirm();
  expect(starting.isFinished()).toBe(false);
  await level.raise(knownLevel, 1);
  expect([await confirmed, starting.isFinished()]).toEqual([true, true]);
});

test('the feature level does not rise until the prepare hook has succeeded', async () => {
  const level = new ClusterLevel(createMemoryStore().store);
  const seen: number[] = [];
  const prepare = async () => {
    if (seen.push(level.current) === 1) throw new Error('no leader');
  };
  const context = { term: 1, signal: new AbortController().signal };
  await keepRaisingLevel(context, { level, logger: quiet, askOthers: async () => [], prepare });
  expect([...seen, level.current]).toEqual([0, 0, knownLevel]);
});
