import { expect, test } from 'vitest';
import type { Call } from '../../lib/lean-grpc/index.ts';
import { guardedCalls, type LeaderSource, requireLeader } from './leader-watch.ts';

test('stops tracking ended streams even while an older stream is still open', () => {
  const source: LeaderSource = {
    leadership: () => ({ term: 1, leaderId: 1, isLeader: true }),
    onLeadership: () => () => undefined,
  };
  const open = (ended: boolean) => {
    const call = { header: () => 'true', ended: false };
    requireLeader(call as unknown as Call, source);
    call.ended = ended;
  };
  open(false);
  for (let count = 0; count < 10_000; count++) open(true);
  expect(guardedCalls(source)).toBeLessThan(200);
});
