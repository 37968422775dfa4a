import { expect, test } from 'vitest';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { InformerHandler } from '../../client/informer.ts';
import { PendingBudget, podBytes } from './pending-budget.ts';

const podOf = (uid: string, index: number, phase = 'Pending'): Pod => ({
  metadata: {
    uid: `${uid}-${index}`,
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: uid, uid, controller: true }],
  },
  status: { phase } as Pod['status'],
});
const bytes = podBytes(podOf('a', 0));

function budgetFor(pods: number) {
  const cache: InformerHandler<Pod> = {};
  const budget = new PendingBudget({ attach: async (handler) => Boolean(Object.assign(cache, handler)) }, pods * bytes);
  const fill = (uid: string) => {
    let count = 0;
    while (budget.room(uid, bytes) > 0) cache.add!(podOf(uid, count++));
    return count;
  };
  return { budget, cache, fill };
}

test('each workload gets half of the remaining budget, but never less than a minimum number of pods', () => {
  expect([...'abcdefg'].map(budgetFor(400).fill)).toEqual([200, 100, 50, 25, 15, 15, 15]);
});

test('pods that start or are deleted free their budget', () => {
  const { budget, cache, fill } = budgetFor(400);
  fill('a');
  cache.update!(podOf('a', 0, 'Running'), podOf('a', 0));
  cache.delete!(podOf('a', 1));
  cache.delete!(podOf('a', 2, 'Failed'));
  cache.delete!(podOf('a', 0, 'Running'));
  expect(budget.room('a', bytes)).toBe(3);
});

test('pods count against the budget while they are being created', async () => {
  const { budget } = budgetFor(400);
  expect(await budget.reserve('a', 200, bytes, async () => budget.room('b', bytes))).toBe(100);
  expect(budget.room('b', bytes)).toBe(200);
});

test('limits large pods to a few per reconcile', () => {
  expect(budgetFor(1e6).budget.room('a', 2 << 20)).toBe(4);
});
