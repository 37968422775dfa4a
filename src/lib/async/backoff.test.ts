import { expect, test } from 'vitest';
import { backoffMs, nextBackoffMs } from './backoff.ts';

test('the delay doubles up to the limit, and stays finite without one', () => {
  expect([0, 1, 2, 3, 5_000].map((attempt) => backoffMs(attempt, 100, 500))).toEqual([100, 200, 400, 500, 500]);
  expect(backoffMs(5_000, 1)).toBe(2 ** 30);
  expect([nextBackoffMs(100, 500), nextBackoffMs(400, 500), nextBackoffMs(100, 500, 1.5)]).toEqual([200, 500, 150]);
});
