import { expect, test } from 'vitest';
import { describeControlPlane } from './control-plane.ts';
import type { MasterStatus } from './status.ts';

const member = (id: number) => ({ id, name: `m${id}`, apiAddress: `10.0.0.${id}:6443` });
const leaders = (...reigns: { term: number; leaderId: number; fromMs: number }[]) => ({ sinceMs: 1, reigns });
const own = {
  ...{ memberId: 2, members: [1, 2, 3].map(member), role: 'follower', term: 4, appliedIndex: 70, revision: 9 },
  leaders: leaders({ term: 4, leaderId: 1, fromMs: 5 }),
} as unknown as MasterStatus;
const leader = {
  ...{ role: 'leader', term: 4, appliedIndex: 99, commitIndex: 100 },
  leaders: leaders({ term: 3, leaderId: 7, fromMs: 2 }, { term: 4, leaderId: 1, fromMs: 4 }),
  backups: { lastAt: '2026-01-02T03:04:05Z' },
};

test("reports each master's lag, the leader history by name, and the leader's backup status", () => {
  const { masters, leaders, backups } = describeControlPlane({ own, heard: [leader, own, undefined] }, true, 10);
  expect(masters.map(({ name, behind }) => [name, behind])).toEqual([
    ['m1', 1],
    ['m2', 30],
    ['m3', undefined],
  ]);
  expect(leaders).toEqual({
    sinceMs: 1,
    reigns: [
      { term: 3, name: 'member 7', fromMs: 2, untilMs: 4 },
      { term: 4, name: 'm1', fromMs: 4 },
    ],
  });
  expect(backups).toEqual({ configured: true, lastAt: '2026-01-02T03:04:05Z' });
});

test('reports no lag while there is no leader', () => {
  const { masters, backups } = describeControlPlane({ own, heard: [undefined, own, undefined] }, false, 10);
  expect(masters[1]).toMatchObject({ answers: true, behind: undefined });
  expect(backups).toEqual({ configured: false });
});
