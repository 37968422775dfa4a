import { expect, test } from 'vitest';
import { applicationStallMs, firstHoldMs, HandOver } from './hand-over.ts';

/** Simulates a leader from `fromMs` on that transfers leadership as soon as it may. Returns how long it led. */
function lead(handOver: HandOver, term: number, fromMs: number): number {
  handOver.observe(term, fromMs);
  let nowMs = fromMs;
  while (!handOver.may('application', nowMs)) nowMs += 250;
  handOver.begun('application', nowMs);
  handOver.observe(undefined, nowMs + 100);
  return nowMs - fromMs;
}

test('the first leadership transfer is immediate, later ones back off, and a quiet period resets the backoff', () => {
  const handOver = new HandOver();
  expect(lead(handOver, 1, 0)).toBe(0);
  expect(lead(handOver, 3, 1_000)).toBe(firstHoldMs);
  expect(lead(handOver, 5, 20_000)).toBe(2 * firstHoldMs);
  expect(lead(handOver, 7, 60_000)).toBe(4 * firstHoldMs);
  expect(lead(handOver, 9, 110_000)).toBe(8 * firstHoldMs);
  expect(lead(handOver, 11, 200_000)).toBe(8 * firstHoldMs);
  expect(lead(handOver, 13, 1_000_000)).toBe(0);
});

test('a failed leadership transfer may be retried after a second', () => {
  const handOver = new HandOver();
  handOver.observe(1, 0);
  handOver.begun('disk', 0);
  expect(handOver.may('disk', 900)).toBe(false);
  expect(handOver.may('disk', 1_000)).toBe(true);
});

test('only a completed transfer starts a backoff, and only for its own reason', () => {
  const handOver = new HandOver();
  handOver.observe(1, 0);
  handOver.begun('disk', 0);
  handOver.observe(undefined, 5_000);
  handOver.observe(3, 6_000);
  expect(handOver.may('disk', 6_000)).toBe(true);
  handOver.begun('disk', 6_000);
  handOver.observe(undefined, 6_100);
  handOver.observe(5, 7_000);
  expect(handOver.may('disk', 7_000)).toBe(false);
  expect(handOver.may('application', 7_000)).toBe(true);
});

test('applicationStallMs grows with the size of the state, up to a limit', () => {
  expect([0, 31, 320, 100_000].map((mib) => applicationStallMs(mib * 2 ** 20))).toEqual([2_000, 2_000, 12_000, 15_000]);
});

test('applicationStallMs grows with the heap even without a large snapshot', () => {
  expect([100, 191, 384].map((mib) => applicationStallMs(0, mib * 2 ** 20))).toEqual([2_000, 2_000, 6_000]);
});
