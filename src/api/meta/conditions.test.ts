import { expect, test } from 'vitest';
import { isConditionTrue, validateConditions } from './conditions.ts';

const ready = { type: 'Ready', status: 'True', reason: 'Up', message: '', lastTransitionTime: '2026-01-01T00:00:00Z' };

test.each<[object, string[]]>([
  [{ type: 'example.com/Synced', reason: 'a,b:c_' }, []],
  [{ type: 'Ready' }, ['c[1]']],
  [{ type: '' }, ['c[1].type']],
  [{ type: 'a b' }, ['c[1].type']],
  [{ status: 'true' }, ['c[1].status']],
  [{ observedGeneration: -1 }, ['c[1].observedGeneration']],
  [{ lastTransitionTime: undefined }, ['c[1].lastTransitionTime']],
  [{ reason: '' }, ['c[1].reason']],
  [{ reason: 'not ready' }, ['c[1].reason']],
  [{ reason: 'a'.repeat(1025) }, ['c[1].reason']],
  [{ message: 'ü'.repeat(16_385) }, ['c[1].message']],
])('validateConditions() reports the invalid fields of a condition (case %#)', (change, expected) => {
  const errors = validateConditions([ready, { ...ready, type: 'Other', ...change }], 'c');
  expect(errors.map(({ field }) => field)).toEqual(expected);
});

test('isConditionTrue() is true only for an existing condition with the status True', () => {
  const conditions = [ready, { ...ready, type: 'Synced', status: 'Unknown' }];
  expect(['Ready', 'Synced', 'Other'].map((type) => isConditionTrue(conditions, type))).toEqual([true, false, false]);
});
