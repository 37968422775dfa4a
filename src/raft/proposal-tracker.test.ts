import { expect, test } from 'vitest';
import { type ProposalFailure, ProposalTracker } from './proposal-tracker.ts';

const origin = 7;
const pending = (sequence: number, deadlineMs = 100) => ({
  proposed: { kind: 'command', origin, sequence, command: new Uint8Array(1) } as const,
  deadlineMs,
});
const committed = (index: number, term: number, sequence = 0) => ({
  index,
  term,
  origin: sequence > 0 ? origin : 0,
  sequence,
  kind: 'command' as const,
  command: new Uint8Array(1),
});

function sentInTerm2(): { tracker: ProposalTracker; failures: ProposalFailure[] } {
  const failures: ProposalFailure[] = [];
  const tracker = new ProposalTracker(origin, (failed) => failures.push(...failed));
  tracker.add([pending(1), pending(2)]);
  tracker.sent(tracker.take(1_000), 2, 11);
  return { tracker, failures };
}

test('a committed proposal is settled, and the others are requeued once a later term commits', () => {
  const { tracker } = sentInTerm2();
  expect(tracker.committed([committed(5, 2, 1)])).toBe(false);
  expect([tracker.sentCount, tracker.waitingCount]).toEqual([1, 0]);
  expect(tracker.committed([committed(6, 3)])).toBe(true);
  expect([tracker.sentCount, tracker.waitingCount]).toEqual([0, 1]);
});

test('a refusal requeues only the proposals of its own attempt', () => {
  const { tracker } = sentInTerm2();
  expect(tracker.refused(10)).toBe(0);
  expect(tracker.refused(11)).toBe(2);
  expect(tracker.waitingCount).toBe(2);
});

test('at the deadline, unsent proposals fail with code no-leader, and sent ones with code unknown', () => {
  const { tracker, failures } = sentInTerm2();
  tracker.add([pending(3)]);
  tracker.expire(100);
  expect(failures.map(({ sequence, code }) => [sequence, code])).toEqual([
    [3, 'no-leader'],
    [1, 'unknown'],
    [2, 'unknown'],
  ]);
});

test('restoring a snapshot fails the proposals that it may contain with code unknown, and keeps those of later terms', () => {
  const { tracker, failures } = sentInTerm2();
  tracker.add([pending(3)]);
  tracker.sent(tracker.take(1_000), 4, 12);
  tracker.restored(3);
  expect(failures.map(({ sequence, code }) => [sequence, code])).toEqual([
    [1, 'unknown'],
    [2, 'unknown'],
  ]);
  expect(tracker.sentCount).toBe(1);
});
