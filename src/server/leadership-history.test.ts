import { expect, test } from 'vitest';
import type { Leadership } from '../raft/types.ts';
import { LeadershipHistory, maxReigns, mergeHistories } from './leadership-history.ts';

function follow() {
  let nowMs = 0;
  let leadership: Leadership = { term: 1, leaderId: undefined, isLeader: false };
  let listener = (_: Leadership) => {};
  const raft = {
    leadership: () => leadership,
    onLeadership(next: typeof listener) {
      listener = next;
      return () => {};
    },
  };
  const history = new LeadershipHistory(raft, { nowMs: () => nowMs });
  const at = (ms: number, term: number, leaderId?: number) => {
    nowMs = ms;
    leadership = { term, leaderId, isLeader: false };
    listener(leadership);
  };
  return { history, at };
}

test('records each leader with its term and period, and merges a brief loss of contact into one entry', () => {
  const { history, at } = follow();
  at(10, 1, 2);
  at(20, 1);
  at(25, 1, 2);
  at(30, 2);
  at(35, 2, 3);
  at(36, 2, 3);
  expect(history.read()).toEqual({
    sinceMs: 0,
    reigns: [
      { term: 1, leaderId: 2, fromMs: 10, untilMs: 30 },
      { term: 2, leaderId: 3, fromMs: 35 },
    ],
  });
});

test('drops the oldest entries, and advances sinceMs', () => {
  const { history, at } = follow();
  for (let term = 1; term <= maxReigns + 5; term++) at(term * 10, term, 1 + (term % 3));
  const { sinceMs, reigns } = history.read();
  expect([reigns.length, reigns[0]?.term, sinceMs]).toEqual([maxReigns, 6, 60]);
});

test("merges the histories of all masters, unaffected by a partitioned master's stale entry", () => {
  const cutOff = { sinceMs: 5, reigns: [{ term: 1, leaderId: 1, fromMs: 6 }] };
  const others = [
    {
      sinceMs: 0,
      reigns: [
        { term: 1, leaderId: 1, fromMs: 4, untilMs: 50 },
        { term: 2, leaderId: 2, fromMs: 53 },
      ],
    },
    { sinceMs: 52, reigns: [{ term: 2, leaderId: 2, fromMs: 52 }] },
  ];
  expect(mergeHistories([cutOff, ...others])).toEqual({
    sinceMs: 0,
    reigns: [
      { term: 1, leaderId: 1, fromMs: 4, untilMs: 52 },
      { term: 2, leaderId: 2, fromMs: 52 },
    ],
  });
  const withoutLeader = { sinceMs: 0, reigns: [{ term: 1, leaderId: 1, fromMs: 4, untilMs: 50 }] };
  expect(mergeHistories([withoutLeader]).reigns[0]?.untilMs).toBe(50);
});
