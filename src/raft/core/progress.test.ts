import { expect, test } from 'vitest';
import { Progress } from './progress.ts';

test('the probe state sends one append and waits for the response', () => {
  const progress = new Progress(5, 4, 1_000);
  expect(progress.paused()).toBe(false);
  progress.sent(6, 10);
  expect(progress.paused()).toBe(true);
  expect(progress.maybeUpdate(6)).toBe(true);
  expect(progress.paused()).toBe(false);
  expect([progress.match, progress.next]).toEqual([6, 7]);
});

test('the replicate state pipelines appends up to the message and byte limits', () => {
  const progress = new Progress(1, 2, 100);
  progress.becomeReplicate();
  progress.sent(1, 10);
  expect(progress.next).toBe(2);
  progress.sent(2, 10);
  expect(progress.paused()).toBe(true);
  progress.inflights.freeTo(1);
  expect(progress.paused()).toBe(false);
  progress.sent(3, 95);
  expect(progress.paused()).toBe(true);
});

test('a rejection moves next back to the hint, and a stale rejection is ignored', () => {
  const progress = new Progress(10, 4, 1_000);
  expect(progress.maybeDecrease(7, 3)).toBe(false);
  expect(progress.maybeDecrease(9, 3)).toBe(true);
  expect(progress.next).toBe(4);
});

test('after a snapshot, probing resumes at the following index', () => {
  const progress = new Progress(1, 4, 1_000);
  progress.becomeSnapshot(20);
  expect(progress.paused()).toBe(true);
  progress.becomeProbe();
  expect([progress.next, progress.paused()]).toEqual([21, false]);
});

test('a follower is caught up while its replication rounds are shorter than the limit (dissertation, 4.2.1)', () => {
  const progress = new Progress(1, 4, 1_000);
  const acknowledge = (index: number, lastIndex: number, tick: number) => {
    progress.heardTick = tick;
    progress.maybeUpdate(index);
    progress.noteRound(lastIndex, tick, 10);
  };
  progress.becomeReplicate();
  // The first round counts from tick 0, so it exceeds the limit and the new follower is not caught up.
  acknowledge(5, 50, 100);
  expect(progress.caughtUpTicks(50, 100, 10)).toBeUndefined();
  // 45 entries took 20 ticks, so the follower is behind.
  acknowledge(50, 80, 120);
  expect(progress.caughtUpTicks(80, 120, 10)).toBeUndefined();
  // 30 entries took 5 ticks while more were written, so the follower is caught up.
  acknowledge(80, 90, 125);
  expect(progress.caughtUpTicks(90, 125, 10)).toBe(0);
  acknowledge(90, 95, 130);
  expect(progress.caughtUpTicks(95, 130, 10)).toBe(5);
  // An overdue round or silence resets the caught-up state.
  progress.heardTick = 145;
  expect(progress.caughtUpTicks(99, 145, 10)).toBeUndefined();
  acknowledge(95, 95, 146);
  expect(progress.caughtUpTicks(95, 146, 10)).toBe(0);
  expect(progress.caughtUpTicks(95, 160, 10)).toBeUndefined();
});
