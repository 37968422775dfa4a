import { expect, test } from 'vitest';
import { isReplaced, type MembershipView } from './master-standing.ts';

const own = { clusterId: 'c', epoch: 5, memberId: 2 };
const member: MembershipView = { clusterId: 'c', epoch: 5, term: 3n, lastIndex: 10n, memberIds: [1n, 2n, 3n] };
const removed = { ...member, lastIndex: 11n, memberIds: [1n, 3n] };

test.each<[string, MembershipView[], boolean]>([
  ['no master responds', [], false],
  ['the master is still a member', [member], false],
  ['the master was removed, but its own view is stale', [member, removed], true],
  ['only a lagging master does not list it', [{ ...removed, lastIndex: 4n }, member], false],
  [
    'the cluster was restored, while another master stayed in the old epoch',
    [member, { ...removed, epoch: 6, term: 1n }],
    true,
  ],
  ['the cluster was restored, and the ID was given to another master', [{ ...member, epoch: 6 }], true],
  ['only a master of an earlier epoch responds', [{ ...removed, epoch: 4 }], false],
  ['another cluster responds', [{ ...removed, clusterId: 'other', epoch: 9 }], false],
  ['an empty master responds', [{ ...member, memberIds: [] }], false],
])('isReplaced decides correctly when %s', (_, views, expected) => expect(isReplaced(own, views)).toBe(expected));
