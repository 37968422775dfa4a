import { expect, test } from 'vitest';
import { takeInAnew } from './take-in.ts';
import type { MembershipChange, RaftMember } from './types.ts';

const peer = { id: 2, name: 'm2', address: 'm2:1', disk: 'new' };

test.each<[string, RaftMember[], string[]]>([
  [
    'removes a member that has its old disk, then adds it',
    [{ ...peer, disk: 'old', learner: false }],
    ['remove', 'add-learner'],
  ],
  ['only adds a member that was already removed', [], ['add-learner']],
  ['changes nothing if the member already has this disk', [{ ...peer, learner: true }], []],
])('takeInAnew %s', async (_, members, expected) => {
  const asked: string[] = [];
  const changeMembership = async ({ type }: MembershipChange) => {
    asked.push(type);
    return members;
  };
  await takeInAnew({ members: () => members, changeMembership }, peer);
  expect(asked).toEqual(expected);
});
