import { expect, test } from 'vitest';
import { takeInAnew } from './take-in.ts';
import type { MembershipChange, RaftMember } from './types.ts';

const peer = { id: 2, name: 'm2', address: 'm2:1', disk: 'new' };

test.each<[string, RaftMember[], string[]]>([
  ['with its old disk, leaves first', [{ ...peer, disk: 'old', learner: false }], ['remove', 'add-learner']],
  ['that has left already, joins', [], ['add-learner']],
  ['with this very disk, is in', [{ ...peer, learner: true }], []],
])('takeInAnew %s', async (_, members, expected) => {
  const asked: string[] = [];
  const changeMembership = async ({ type }: MembershipChange) => {
    asked.push(type);
    return members;
  };
  await takeInAnew({ members: () => members, changeMembership }, peer);
  expect(asked).toEqual(expected);
});
