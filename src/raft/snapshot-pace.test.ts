import { expect, test } from 'vitest';
import { SnapshotPace } from './snapshot-pace.ts';

const mib = 1 << 20;
const longAgo = Number.NEGATIVE_INFINITY;

test('a large snapshot is written at its rate', () => {
  const pace = new SnapshotPace(10 * mib, 0);
  expect(pace.wrote(8 * mib, 0, longAgo)).toBe(0);
  expect(pace.wrote(mib, 0, longAgo)).toBe(100);
});

test('it rests until a second after a leader was lost or found, unless it is small', () => {
  const pace = new SnapshotPace(10 * mib, 0);
  expect(pace.wrote(mib, 200, 100)).toBe(0);
  expect(pace.wrote(mib, 200, 100)).toBe(900);
  expect(pace.wrote(mib, 1_100, 100)).toBe(0);
});

test('it comes to an end although leaders change all the time', () => {
  const pace = new SnapshotPace(1_000 * mib, 0);
  let nowMs = 0;
  for (let chunk = 0; chunk < 100; chunk++) nowMs += 10 + pace.wrote(mib, nowMs, nowMs);
  expect(nowMs).toBe(100 * 10 + 5_000);
});
