import { expect, test } from 'vitest';
import type { MasterStatus } from '../reach/master-questions.ts';
import { leaderLast, reasonToWait } from './order.ts';

const masters = [{ name: 'a' }, { name: 'b' }, { name: 'c' }];
const status = (name: string, more: Partial<MasterStatus> = {}): MasterStatus => ({
  name,
  memberId: 1,
  role: 'follower',
  leaderId: 1,
  term: 1,
  appliedIndex: 1,
  commitIndex: 1,
  revision: 1,
  ...more,
});
const answers = (...statuses: MasterStatus[]) => new Map(statuses.map((one) => [one.name, one]));

test('leaderLast moves the leader to the end and otherwise keeps the order', () => {
  expect(leaderLast(masters, 'a').map(({ name }) => name)).toEqual(['b', 'c', 'a']);
  expect(leaderLast(masters, undefined)).toEqual(masters);
});

test('reasonToWait names a master that is unresponsive, behind, broken or leaderless, and nothing when all are healthy', () => {
  const well = [status('a', { role: 'leader' }), status('b')];
  expect(reasonToWait(masters, answers(...well, status('c')))).toBeUndefined();
  expect(reasonToWait(masters, answers(...well))).toBe('c does not answer');
  expect(reasonToWait(masters, answers(...well, status('c', { role: 'learner' })))).toBe('c has not caught up yet');
  expect(reasonToWait(masters, answers(...well, status('c', { leaderId: 0 })))).toBe('c knows no leader');
  expect(reasonToWait(masters, answers(...well, status('c', { problem: 'rebuilding' })))).toBe('c: rebuilding');
  expect(reasonToWait(masters, answers(...well, status('c', { problems: { 2: 'b differs' } })))).toBe('b differs');
});

test('reasonToWait waits while a restarting master still responds from its old process', () => {
  const all = (beganMs: number) => answers(status('a', { role: 'leader' }), status('b', { beganMs }), status('c'));
  expect(reasonToWait(masters, all(5), { name: 'b', beganMs: 5 })).toBe('b has not restarted yet');
  expect(reasonToWait(masters, all(9), { name: 'b', beganMs: 5 })).toBeUndefined();
  expect(reasonToWait(masters, all(9), { name: 'b', beganMs: undefined })).toBeUndefined();
});
