import { expect, test } from 'vitest';
import { isReplaced, type MembershipView } from './master-standing.ts';

const own = { clusterId: 'c', epoch: 5, memberId: 2 };
const member: MembershipView = { clusterId: 'c', epoch: 5, term: 3n, lastIndex: 10n, memberIds: [1n, 2n, 3n] };
const removed = { ...member, lastIndex: 11n, memberIds: [1n, 3n] };

test.each<[string, MembershipView[], boolean]>([
  ['nobody answers', [], false],
  ['still a member', [member], false],
  ['removed, though its own master has not heard of it', [member, removed], true],
  ['a master that is behind has not heard of it yet', [{ ...removed, lastIndex: 4n }, member], false],
  ['restored, while another master stayed in the old epoch', [member, { ...removed, epoch: 6, term: 1n }], true],
  ['restored, and its ID was given to another master', [{ ...member, epoch: 6 }], true],
  ['only a master of an earlier epoch answers', [{ ...removed, epoch: 4 }], false],
  ['another cluster answers', [{ ...removed, clusterId: 'other', epoch: 9 }], false],
  ['an empty master answers', [{ ...member, memberIds: [] }], false],
])('isReplaced decides correctly when %s', (_, views, expected) => expect(isReplaced(own, views)).toBe(expected));
