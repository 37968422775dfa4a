import { expect, test } from 'vitest';
import { laterEpoch, laterRevision } from './later-than-all.ts';

const now = Date.UTC(2027, 5, 1);

test('a recovery one second later gets the next epoch and a revision over 50,000 higher, and neither overflows by 2059', () => {
  expect(laterEpoch(now + 1_000, 1)).toBe(laterEpoch(now, 1) + 1);
  expect(laterRevision(now + 1_000) - laterRevision(now)).toBeGreaterThan(50_000);
  expect(laterRevision(Date.UTC(2059, 0, 1))).toBeLessThan(2 ** 47);
  expect(laterEpoch(Date.UTC(2059, 0, 1))).toBeLessThan(2 ** 32);
});

test('a wrong clock neither lowers the epoch nor exhausts epochs or revisions', () => {
  expect([0, Date.UTC(2100, 0, 1)].map((wrong) => laterEpoch(wrong, 7, 3))).toEqual([8, 8]);
  expect([0, Date.UTC(2100, 0, 1)].map(laterRevision)).toEqual([0, 0]);
});
