import { expect, test } from 'vitest';
import { hostPorts } from './network.ts';

test('the host ports of a node without workers are complete only once its assignments are known', () => {
  const calls: boolean[] = [];
  const network = { setHostPorts: (_: unknown, isComplete: boolean) => void calls.push(isComplete) };
  for (const isKnown of [false, true])
    void hostPorts(
      network,
      () => [],
      () => isKnown,
    ).reconcile();
  expect(calls).toEqual([false, true]);
});
