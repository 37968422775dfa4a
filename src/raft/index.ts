/** The public interface of the Raft package. See README.md. */
import { randomBytes } from 'node:crypto';
import { Worker } from 'node:worker_threads';
import type { Logger } from '../lib/logger.ts';
import { ThreadedRaftNode } from './raft-node.ts';
import type { WorkerData } from './thread-messages.ts';
import type { RaftNode, RaftNodeOptions, StateMachine } from './types.ts';

export { type FoundingPlan, planFounding, type Standing } from './founding.ts';
export { adoptEpoch, type EpochPlan, type Holding, type KnownEpoch, planNextEpoch } from './next-epoch.ts';
export {
  type CallOptions,
  type CommittedEntry,
  defaultProposalTimeoutMs,
  type Leadership,
  type MembershipChange,
  ProposalError,
  type ProposalErrorCode,
  type Proposer,
  type RaftMember,
  type RaftNode,
  type RaftNodeOptions,
  type RaftPeer,
  type RaftStatus,
  type StateMachine,
  type Stranger,
} from './types.ts';

/**
 * Starts a member: opens or creates its data directory, restores the newest snapshot, applies the entries known to be
 * committed and listens for peers. A leader need not be known when the promise resolves.
 *
 * @throws StorageError if the directory is damaged or belongs to another cluster or member; Error for other problems,
 * such as a port in use or a member list that lacks this member.
 */
export async function startRaftNode<Result>(
  options: RaftNodeOptions,
  stateMachine: StateMachine<Result>,
  logger: Logger,
): Promise<RaftNode<Result>> {
  if (!options.join && !options.members.some((member) => member.id === options.memberId))
    throw new Error(`member ${options.memberId} is not in the member list: add it to "members" in the configuration`);
  const origin = randomBytes(6).readUIntLE(0, 6) || 1;
  const { workerUrl, logWriterUrl, onFatal: _, heapBytes: __, ...rest } = options;
  const data: WorkerData = { ...rest, origin, logWriterHref: logWriterUrl?.href };
  const worker = new Worker(workerUrl ?? new URL('./worker.ts', import.meta.url), { workerData: data, name: 'raft' });
  const node = new ThreadedRaftNode(worker, origin, options, stateMachine, logger);
  await node.started;
  return node;
}
