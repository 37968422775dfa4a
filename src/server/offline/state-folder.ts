/** Builds the data directories of stopped members, from a backup or from a surviving member's directory. */
import { initialConfiguration } from '../../raft/core/configuration.ts';
import { inspectFolder, replayFolder, seedFolder } from '../../raft/offline.ts';
import type { RaftPeer } from '../../raft/types.ts';
import { encodeCommand } from '../../store/command-codec.ts';
import { StoreStateMachine } from '../../store/store-state-machine.ts';
import { prefixEnd } from '../../store/types.ts';
import { type ClusterIdentity, raftClusterId } from '../cluster/cluster-identity.ts';
import { membersPrefix } from '../cluster/member-registry.ts';

export { downgradeLog, type FolderReport, inspectFolder } from '../../raft/offline.ts';

/**
 * Added to the revision on recovery, to skip the revisions that a lost master may have reached. It covers more than a
 * day at 10,000 writes per second.
 */
export const revisionBump = 1_000_000_000;

export interface OfflineState {
  readonly machine: StoreStateMachine;
  readonly index: number;
  readonly term: number;
  readonly revision: number;
}

/** @throws StoreError `invalid` if the content is damaged */
export async function stateOfBackup(chunks: AsyncIterable<Uint8Array>, index: number): Promise<OfflineState> {
  const machine = new StoreStateMachine();
  await machine.restore(chunks, index);
  return { machine, index: Math.max(1, index), term: 1, revision: machine.state.revision };
}

/**
 * Replays the survivor's whole log, because entries that it did not know to be committed may have been acknowledged
 * elsewhere.
 */
export async function stateOfFolder(dataDir: string): Promise<OfflineState> {
  const { identity, problem } = await inspectFolder(dataDir);
  if (!identity || problem) throw new Error(`the data in ${dataDir} cannot be used: ${problem ?? 'there is none'}`);
  const machine = new StoreStateMachine();
  const { index, term } = await replayFolder(dataDir, identity, machine);
  return { machine, index: Math.max(1, index), term: Math.max(1, term), revision: machine.state.revision };
}

/** Deletes the member records. The masters of the new epoch announce their own addresses and keys. */
function forgetMembers({ machine, index, term }: OfflineState): void {
  const range = { key: membersPrefix, end: prefixEnd(membersPrefix) };
  const transaction = { compare: [], success: [{ type: 'delete' as const, ...range }] };
  machine.apply({ index, term, command: encodeCommand({ type: 'transaction', transaction }) });
  machine.applied(index);
}

export interface SeedRequest {
  readonly identity: ClusterIdentity;
  /** The voters of the new epoch. */
  readonly members: readonly RaftPeer[];
  /** The data directory of each member that starts with the state. */
  readonly folders: readonly { readonly memberId: number; readonly dataDir: string }[];
  readonly bump?: number | undefined;
  /** The minimum for the new revision. */
  readonly atLeast?: number | undefined;
  /** Keeps the member records, so that former masters can rejoin without being added again. */
  readonly keepsMembers?: boolean;
}

/**
 * Writes the same initial snapshot into every directory. Returns its revision, which is at least `bump` above the
 * state's.
 */
export async function seedFolders(state: OfflineState, request: SeedRequest): Promise<number> {
  const { machine, index, term } = state;
  if (!request.keepsMembers) forgetMembers(state);
  machine.state.skipTo(Math.max(state.revision + (request.bump ?? revisionBump), request.atLeast ?? 0));
  const clusterId = raftClusterId(request.identity);
  const meta = { index, term: term + 1, configuration: initialConfiguration(request.members) };
  for (const { memberId, dataDir } of request.folders)
    await seedFolder(dataDir, { clusterId, memberId }, meta, machine.snapshot());
  return machine.state.revision;
}
