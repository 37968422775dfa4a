/** What a master says of itself at `/debug/status`, for `trimast status` and tests. */
import type { RaftNode, RaftPeer, Stranger } from '../raft/types.ts';
import type { Store } from '../store/types.ts';
import type { BackupLoopStatus } from './backup-loop.ts';
import { MemberRegistry } from './cluster/member-registry.ts';
import type { MasterMember } from './config.ts';
import type { History } from './leadership-history.ts';
import type { MachineUse } from './machine-use.ts';

export interface MasterStatus {
  readonly name: string;
  readonly memberId: number;
  readonly role: string;
  readonly leaderId: number | undefined;
  readonly term: number;
  readonly appliedIndex: number;
  readonly commitIndex: number;
  /** Of its log; what is behind `commitIndex` may still be lost. */
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** Of the cluster: goes up when it is recovered or restored. */
  readonly epoch?: number;
  /** That which this master would begin alone, as soon as all others, which have no data, have adopted it. */
  readonly proposedEpoch?: number;
  readonly revision: number;
  /** Over the whole state; equal on replicas at the same applied index. */
  readonly stateHash: string;
  /** Milliseconds since 1970 by its clock: another value means that it has begun again. */
  readonly beganMs: number;
  readonly voters: readonly number[];
  /** What is wrong with this one. */
  readonly problem?: string;
  /** Its slow disk and its bad links. */
  readonly warnings?: readonly string[];
  /** What fills the store, from 80 % of its limit. It is also among the warnings. */
  readonly spaceWarning?: string;
  /** What is known to be wrong with replicas, by member id. */
  readonly problems: Readonly<Record<string, string>>;
  readonly peers: readonly { readonly id: number; readonly matchIndex: number; readonly active: boolean }[];
  /** Where all masters are, for clients that know only the API's address. A master that has just come may be missing. */
  readonly members: readonly MasterMember[];
  /** Whom consensus knows, with the marks of their disks: by them a master without data knows whether it began this cluster. */
  readonly configuration: readonly RaftPeer[];
  readonly machine?: MachineUse;
  /** What the state takes, with its history. */
  readonly stateBytes?: number;
  /** As this master has seen them. */
  readonly leaders?: History;
  /** On the leader, of a cluster that makes backups by itself. */
  readonly backups?: BackupLoopStatus;
  /** The IDs of the keys in its files that wrap data keys, the current one first. */
  readonly wrappingKeyIds?: readonly string[] | undefined;
  /** Text of `schedulerConfigFile`, for `trimast explain`. Absent: it has none. */
  readonly schedulerConfiguration?: string;
}

export async function masterStatus(
  name: string,
  raft: Pick<RaftNode<unknown>, 'status' | 'members'>,
  store: Store,
  problems: ReadonlyMap<number, string>,
  /** Why it is not ready. */
  problem?: string | undefined,
  schedulerConfiguration?: string | undefined,
): Promise<MasterStatus> {
  const status = await raft.status();
  const { memberId, role, leaderId, term, commitIndex, lastIndex, lastTerm, voters, peers, strangers = [] } = status;
  const { appliedIndex, revision, hash } = store.stateHash();
  const beganMs = Math.round(performance.timeOrigin);
  const log = { commitIndex, lastIndex, lastTerm };
  const position = { role, leaderId, term, appliedIndex, ...log, revision, stateHash: hash, beganMs };
  const members = membersOf(raft, store);
  const configuration = raft.members().map(({ learner: _, promote: __, ...peer }) => peer);
  return {
    name,
    memberId,
    ...position,
    voters,
    peers,
    members,
    configuration,
    ...(problem !== undefined && { problem }),
    problems: allProblems(problems, strangers),
    ...(schedulerConfiguration !== undefined && { schedulerConfiguration }),
  };
}

function allProblems(problems: ReadonlyMap<number, string>, strangers: readonly Stranger[]): Record<string, string> {
  const calls = strangers.map(({ id, name, address, why }) => {
    const what = why === 'elsewhere' ? 'a copy of it, or it has moved' : 'its disk from before, or a copy';
    return [id, `${address} calls itself ${name} too, and is refused: ${what}`] as const;
  });
  return Object.fromEntries([...calls, ...problems]);
}

function membersOf(raft: Pick<RaftNode<unknown>, 'members'>, store: Store): MasterMember[] {
  const registry = new MemberRegistry(store);
  return raft.members().flatMap(({ id, name, address }) => {
    const record = registry.get(id);
    if (!record) return [];
    const { apiAddress, grpcAddress, etcdAddress } = record;
    return [{ id, name, apiAddress, grpcAddress, raftAddress: address, ...(etcdAddress && { etcdAddress }) }];
  });
}
