import { expect, test } from 'vitest';
import { ManualClock } from '../lib/clock.ts';
import { LastSeen } from './last-seen.ts';
import { paceFor } from './pace.ts';

test.each([
  [0, 10_000, 2_000, 10_000],
  [200, 10_000, 2_000, 10_000],
  [201, 10_000, 4_000, 10_000],
  [5_000, 10_000, 10_000, 20_000],
  [5_000, 1_000, 2_000, 10_000],
  [5_000, 300_000, 20_000, 20_000],
])(
  '%i nodes with a grace period of %i ms get the expected heartbeat and Lease renewal intervals',
  (nodes, graceMs, heartbeatMs, leaseRenewMs) => {
    expect(paceFor(nodes, graceMs)).toMatchObject({ heartbeatMs, leaseRenewMs });
  },
);

test('a longer heartbeat interval that a node announces does not add to its age, up to the maximum interval', () => {
  const clock = new ManualClock();
  const seen = new LastSeen(clock);
  seen.touch('old agent', 0);
  seen.touch('pausing', 10_000);
  seen.touch('greedy', 2 ** 31);
  clock.advance(1_000);
  seen.touch('pausing');
  clock.advance(9_000);
  expect([seen.ageMs('old agent'), seen.ageMs('pausing'), seen.elapsedMs('pausing')]).toEqual([10_000, 2_000, 9_000]);
  seen.touch('pausing', 0);
  clock.advance(20_000);
  expect([seen.ageMs('pausing'), seen.ageMs('greedy')]).toEqual([20_000, 12_000]);
});
