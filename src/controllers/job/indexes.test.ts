import { expect, test } from 'vitest';
import { IndexSet, readIndexes, writeIndexes } from './indexes.ts';
import { matchSuccessPolicy } from './policies.ts';

test('IndexSet agrees with bit masks for all pairs of subsets of five indexes', () => {
  const all = [0, 1, 2, 3, 4];
  const members = (mask: number) => all.filter((index) => mask & (1 << index));
  const setOf = (mask: number) => new IndexSet().with(members(mask).reverse());
  for (let a = 0; a < 32; a++) {
    expect(all.filter((index) => setOf(a).has(index))).toEqual(members(a));
    expect([...setOf(a).complement(4).ascending()]).toEqual(members(~a & 15));
    expect(setOf(a).below(3).size).toBe(members(a & 7).length);
    for (let b = 0; b < 32; b++) {
      expect(setOf(a).union(setOf(b))).toEqual(setOf(a | b));
      expect(setOf(a).without(setOf(b))).toEqual(setOf(a & ~b));
    }
  }
});

test('handles a set of two billion indexes without expanding its ranges', () => {
  const almost = readIndexes('0-6,8-2147483646');
  const spec = { template: {}, successPolicy: { rules: [{ succeededIndexes: '0-2147483646' }] } };
  expect(writeIndexes(almost.complement(2 ** 31 - 1))).toBe('7');
  expect(matchSuccessPolicy(spec, almost)).toBeUndefined();
  expect(matchSuccessPolicy(spec, almost.with([7]))).toBeDefined();
});
