import { expect, test } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import type { MembershipChange, RaftMember } from '../../raft/types.ts';
import { createMemoryStore } from '../../store/testing/memory-proposer.ts';
import type { MemberRecord } from './member-record.ts';
import { MemberRegistry } from './member-registry.ts';
import { createMembership } from './membership.ts';

const record = (id: number): MemberRecord => ({
  id,
  name: `master-${id}`,
  apiAddress: `m${id}:1`,
  grpcAddress: `m${id}:2`,
  raftAddress: `m${id}:3`,
  etcdAddress: '',
  publicKey: 'a2V5',
  signature: '',
  sequence: 7,
});

/** Uses a fake Raft node that applies and records every membership change. */
function setUp(...first: RaftMember[]) {
  let members = first;
  const changes: MembershipChange[] = [];
  const raft = {
    members: () => members,
    async changeMembership(change: MembershipChange) {
      changes.push(change);
      if (change.type === 'remove') members = members.filter(({ id }) => id !== change.id);
      if (change.type === 'add-learner') members = [...members, { ...change.member, learner: true }];
      return members;
    },
  };
  const registry = new MemberRegistry(createMemoryStore().store);
  const rejoined: string[] = [];
  const membership = createMembership(raft, registry, silentLogger, (name) => rejoined.push(name));
  return { membership, registry, changes, rejoined };
}

test('a member that lost its data and requests to rejoin twice is removed and re-added once, and its stored key is discarded', async () => {
  const { membership, registry, changes, rejoined } = setUp({
    id: 2,
    name: 'master-2',
    address: 'm2:3',
    learner: false,
  });
  await registry.save(record(2), () => undefined);
  for (let time = 0; time < 2; time++) await membership.rejoin(2, 'empty', 'd2', record(2));
  expect(changes).toEqual([
    { type: 'remove', id: 2, lost: { address: 'm2:3' } },
    { type: 'add-learner', member: { id: 2, name: 'master-2', address: 'm2:3', disk: 'd2' }, promote: true },
  ]);
  expect(registry.get(2)).toMatchObject({ publicKey: '', sequence: 0 });
  expect(rejoined).toEqual(['master-2']);
});

test('a member that was added only by address is admitted under its own ID and name', async () => {
  const { membership, changes, rejoined } = setUp({ id: 77, name: '', address: 'm4:3', learner: true });
  await membership.rejoin(4, 'empty', 'd4', record(4));
  expect(changes).toEqual([
    { type: 'remove', id: 77 },
    { type: 'add-learner', member: { id: 4, name: 'master-4', address: 'm4:3', disk: 'd4' }, promote: false },
  ]);
  expect(rejoined).toEqual([]);
});

test('an unknown member is refused with instructions for adding it', async () => {
  const { membership, changes } = setUp();
  await expect(membership.rejoin(4, 'empty', 'd4', record(4))).rejects.toThrow(
    /trimast member add.*etcdctl member add/,
  );
  expect(changes).toEqual([]);
});

test('a member that moves while it is rebuilt is admitted at its new address', async () => {
  const member = { id: 2, name: 'master-2', address: 'old:3', disk: 'd2' };
  const { membership, registry, changes } = setUp({ ...member, learner: true });
  for (let time = 0; time < 2; time++) await membership.rejoin(2, 'empty', 'd2', record(2));
  expect(changes).toEqual([
    { type: 'remove', id: 2, lost: { address: 'm2:3' } },
    { type: 'add-learner', member: { ...member, address: 'm2:3' }, promote: true },
  ]);
  expect(registry.get(2)?.apiAddress).toBe('m2:1');
});
