import { expect, test } from 'vitest';
import { SnapshotPace } from './snapshot-pace.ts';

const mib = 1 << 20;
const longAgo = Number.NEGATIVE_INFINITY;

test('a large snapshot is rate-limited', () => {
  const pace = new SnapshotPace(10 * mib, 0);
  expect(pace.wrote(8 * mib, 0, longAgo)).toBe(0);
  expect(pace.wrote(mib, 0, longAgo)).toBe(100);
});

test('writing pauses until a second after a leader change, unless the snapshot is small', () => {
  const pace = new SnapshotPace(10 * mib, 0);
  expect(pace.wrote(mib, 200, 100)).toBe(0);
  expect(pace.wrote(mib, 200, 100)).toBe(900);
  expect(pace.wrote(mib, 1_100, 100)).toBe(0);
});

test('the total pause is bounded when the leader changes constantly', () => {
  const pace = new SnapshotPace(1_000 * mib, 0);
  let nowMs = 0;
  for (let chunk = 0; chunk < 100; chunk++) nowMs += 10 + pace.wrote(mib, nowMs, nowMs);
  expect(nowMs).toBe(100 * 10 + 5_000);
});
