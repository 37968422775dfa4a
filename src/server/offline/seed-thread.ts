/**
 * A worker thread that builds the initial data of an epoch from a master's data. The master's main thread never loads
 * the database, so the memory is freed afterwards.
 */
import { workerData } from 'node:worker_threads';
import type { RaftPeer } from '../../raft/types.ts';
import type { ClusterIdentity } from '../cluster/cluster-identity.ts';
import { laterRevision } from './later-than-all.ts';
import { seedFolders, stateOfFolder } from './state-folder.ts';

export interface SeedWork {
  readonly identity: ClusterIdentity;
  /** The only member of the new epoch. */
  readonly member: RaftPeer;
  readonly from: string;
  readonly to: string;
}

const { identity, member, from, to } = workerData as SeedWork;
await seedFolders(await stateOfFolder(from), {
  identity,
  members: [member],
  folders: [{ memberId: member.id, dataDir: to }],
  atLeast: laterRevision(Date.now()),
  keepsMembers: true,
});
