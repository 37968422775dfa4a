import { expect, test } from 'vitest';
import { expiredBackups } from './retention.ts';
import { nowMs, stored } from './testing/objects.ts';

const expired = (all: Parameters<typeof expiredBackups>[0], keep: Parameters<typeof expiredBackups>[1]) =>
  expiredBackups(all, keep, nowMs).map(({ id }) => id);

test('each rule keeps the newest backup of its periods', () => {
  // Now is noon on Wednesday, March 4. 72 hours ago is Sunday, and 96 hours ago is February.
  const all = [1, 2, 24, 25, 72, 96, 97].map((hours) => stored('a', hours));
  expect(expired(all, { last: 6 })).toEqual(['a-97']);
  expect(expired(all, { last: 1, daily: 2 })).toEqual(['a-2', 'a-25', 'a-72', 'a-96', 'a-97']);
  expect(expired(all, { last: 1, weekly: 2, monthly: 2 })).toEqual(['a-2', 'a-24', 'a-25', 'a-97']);
});

test('neither a new claim of the same name nor a backup from the future pushes out a backup', () => {
  expect(expired([stored('a', -999), stored('a', 1, { uid: 'new' }), stored('a', 2)], { last: 1 })).toEqual([]);
});
