/** Store and Raft: the state of this replica, and how it is agreed upon. Everything else lies on top. */

import { getHeapStatistics } from 'node:v8';
import { identities } from '../../apiserver/types.ts';
import type { Logger } from '../../lib/logger.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { startRaftNode } from '../../raft/index.ts';
import { findStorageError, storageErrorReason } from '../../raft/log-storage.ts';
import type { RaftNode, RaftPeer } from '../../raft/types.ts';
import { type ApplyResult, type CreatedStore, createStore } from '../../store/index.ts';
import type { Store } from '../../store/types.ts';
import { explainMismatch, raftClusterId } from '../cluster/cluster-identity.ts';
import { ClusterLevel } from '../cluster-version/cluster-level.ts';
import { levels } from '../cluster-version/levels.ts';
import type { MasterConfig } from '../config.ts';
import { listeningAt } from '../listening.ts';
import { ConfigError } from '../load-config.ts';
import { ownLifeline } from '../own-lifeline.ts';
import { isCorrupt } from '../repair/is-corrupt.ts';
import { SpaceLimit } from '../space/space-limit.ts';
import { memoryLimits, storeQuota } from '../store-quota.ts';
import type { MasterContext, Part } from './part.ts';

/** Of what the store holds. The others are read from disk, which mostly means from the system's page cache. */
const valueMemoryBytes = 8 * 2 ** 20;
/** Of the disk: values do not take the room that the log needs. */
const keptFreeBytes = 2 ** 30;
const catchUpTimeoutMs = 5_000;
const catchUpWarningMs = 30_000;
const catchUpPauseMs = 100;

export interface Consensus extends Part {
  readonly store: Store;
  readonly raft: RaftNode<ApplyResult>;
  readonly startLeaseKeeper: CreatedStore['startLeaseKeeper'];
  readonly lifelinePort: number | undefined;
  /** Says what fills the store, once it is nearly full. */
  spaceWarning?(): string | undefined;
  /** Voters beside this master. */
  hasOtherVoters(): boolean;
}

export interface ConsensusOptions {
  /** It comes to a cluster that exists, empty, and serves nobody before it has caught up. */
  readonly join: boolean;
  /** Marks the data folder; see {@link RaftNodeOptions.disk}. */
  readonly disk: string;
  /** With whom it began the cluster; absent: with all masters of its configuration. */
  readonly founders?: readonly RaftPeer[] | undefined;
  /** Ends the waiting for that. */
  readonly signal: AbortSignal;
  /** Its data must not be used any more. Called at most once. */
  onBroken(reason: string): void;
  /** The member was taken in anew since, with another disk: what is here must not be used any more. */
  onReplaced(reason: string): void;
  /** What it holds cannot be read any more; its log and snapshots are as good as before. Called once or more. */
  onStateLost(reason: string): void;
}

/** Undefined: the signal aborted before it had caught up. @throws ConfigError for a folder of another cluster */
export async function startConsensus(
  { config, self, logger }: MasterContext,
  options: ConsensusOptions,
): Promise<Consensus | undefined> {
  // Once reached it stays, and every write asks.
  let reached = 0;
  const hasReached = (level: number) => {
    if (reached < level) reached = new ClusterLevel(store).current;
    return reached >= level;
  };
  const quota = storeQuota(config, logger);
  const space = new SpaceLimit(memoryLimits(quota));
  const { store, stateMachine, attach, startLeaseKeeper } = createStore({
    quota: { ...quota, refusal: space.refusal },
    knownFormat: () => (hasReached(levels.storeFormat3) ? 3 : 2),
    mayCompress: () => hasReached(levels.compressedBatches),
    values: {
      dir: config.dataDir,
      maxBytes: valueMemoryBytes,
      keptFreeBytes,
      onDamaged: (error) => options.onStateLost(error.message),
      onRefused: (error) => logger.warn({ err: error }, 'values stay in memory, for they cannot be written to disk'),
    },
  });
  const listen = listeningAt(config.listen, self.raftAddress);
  const lifeline = await ownLifeline(listen.host, config.lifelinePort ?? 0, logger);
  const raft = await startRaftNode(
    {
      clusterId: raftClusterId(config),
      memberId: config.memberId,
      members: firstMembers(config, options.founders),
      dataDir: config.dataDir,
      disk: options.disk,
      listen,
      tls: { ...config.tls, peerOrganization: identities.peersOrganization },
      join: options.join,
      ...(lifeline && { lifeline: { port: lifeline.port, descriptor: lifeline.descriptor } }),
      ...(config.scrubPauseMs !== undefined && { scrubPauseMs: config.scrubPauseMs }),
      // Heartbeats keep their interval, so masters with different values do not depose each other during a rollout.
      ...(config.electionTimeoutMs !== undefined && {
        electionTimeoutMs: [config.electionTimeoutMs, 2 * config.electionTimeoutMs],
      }),
      heapBytes: () => getHeapStatistics().used_heap_size,
      onFatal: (error) => {
        if (storageErrorReason(error) === 'replaced') options.onReplaced(error.message);
        if (isCorrupt(error)) options.onBroken(error.message);
        logger.fatal({ err: error }, 'consensus cannot go on; the process ends');
        process.exit(1);
      },
    },
    stateMachine,
    logger.child({ part: 'raft' }),
  )
    .catch((error: unknown) => {
      throw explainForeignData(config, error) ?? error;
    })
    .finally(() => lifeline?.release());
  space.follow(store);
  const load = { name: 'trimast_store_memory_ratio', type: 'gauge' as const, labels: [] };
  const help = 'Estimated memory of the objects, relative to the limit. At 1, creates are refused.';
  metrics.sampled({ ...load, help }, () => [[[], space.memoryLoad(store.usage())]]);
  attach(raft);
  if (options.join && !(await catchUp(raft, options.signal, logger.child({ address: self.raftAddress })))) {
    await raft.stop();
    return undefined;
  }
  return {
    name: 'consensus',
    store,
    raft,
    startLeaseKeeper,
    lifelinePort: lifeline?.port,
    spaceWarning: () => space.warning(store.usage()),
    hasOtherVoters: () => raft.members().some(({ learner, id }) => !learner && id !== config.memberId),
    // Until every master is upgraded, the next start may be one of the earlier version.
    stop: () => raft.stop({ downgradeLog: !hasReached(levels.logLayout2) }),
  };
}

/** Where this master is, its configuration says, also when it has moved since. */
function firstMembers({ members, memberId }: MasterConfig, founders: readonly RaftPeer[] = []): RaftPeer[] {
  const configured = members.map(({ id, name, raftAddress }) => ({ id, name, address: raftAddress }));
  if (founders.length === 0) return configured;
  return founders.map((founder) => ({
    ...founder,
    ...(founder.id === memberId && configured.find(({ id }) => id === memberId)),
  }));
}

/** True once this replica has everything that was acknowledged before; false when the signal aborted first. */
async function catchUp(
  raft: Pick<RaftNode<unknown>, 'readBarrier'>,
  signal: AbortSignal,
  logger: Logger,
): Promise<boolean> {
  let warnedMs = performance.now();
  while (!signal.aborted) {
    try {
      await raft.readBarrier({ signal, timeoutMs: catchUpTimeoutMs });
      return true;
    } catch {
      if (performance.now() - warnedMs >= catchUpWarningMs) {
        warnedMs = performance.now();
        logger.warn('still waiting for the state: it is being transferred, or no leader can reach this address');
      }
      await new Promise((resolve) => setTimeout(resolve, catchUpPauseMs));
    }
  }
  return false;
}

/** Consensus refuses it, but does not know of epochs. */
function explainForeignData(config: MasterConfig, cause: unknown): ConfigError | undefined {
  const found = findStorageError(cause)?.found;
  const problem = found && explainMismatch(config.dataDir, found.clusterId, config);
  return problem === undefined ? undefined : new ConfigError(problem, { cause });
}
