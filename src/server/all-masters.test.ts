import { expect, test } from 'vitest';
import { describeMasters, hearMasters } from './all-masters.ts';
import type { MasterStatus } from './status.ts';

const member = (id: number) => ({ id, name: `m${id}`, apiAddress: `10.0.0.${id}:6443` });
const own = {
  memberId: 2,
  members: [1, 2, 3].map(member),
  role: 'follower',
  term: 4,
  revision: 9,
} as unknown as MasterStatus;

test('a master reports the leader, the unresponsive masters, and the problems that the leader knows of', async () => {
  let nowMs = 0;
  const asked: number[] = [];
  const leader = { role: 'leader', term: 4, revision: 10, problems: { '3': 'its disk is gone' } };
  const hear = hearMasters(
    async () => own,
    async ({ id }) => {
      asked.push(id);
      return id === 1 ? leader : undefined;
    },
    { nowMs: () => nowMs },
  );
  const { masters } = describeMasters(await hear());
  expect(masters).toMatchObject([
    { name: 'm1', answers: true, leads: true, revision: 10 },
    { name: 'm2', answers: true, leads: false, term: 4 },
    { name: 'm3', answers: false, leads: false, problem: 'its disk is gone' },
  ]);
  await hear();
  expect(asked).toEqual([1, 3]);
  nowMs = 2_000;
  await hear();
  expect(asked).toEqual([1, 3, 1, 3]);
});
