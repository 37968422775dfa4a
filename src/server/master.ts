/**
 * Assembles a master from its parts (`parts/`). The main layers, from the bottom up, are the store and Raft, the
 * membership, the API over the store, the ports over the API, and the leader loops.
 */

import { LoopLoad } from '../lib/async/loop-load.ts';
import type { Logger } from '../lib/logger.ts';
import type { SnapshotSource } from './cluster/snapshot-source.ts';
import type { MasterConfig } from './config.ts';
import { createApi } from './parts/api.ts';
import { followAuditLog } from './parts/audit-log.ts';
import { careForCertificates } from './parts/certificate-care.ts';
import { followCertificates } from './parts/certificates.ts';
import { type Consensus, type ConsensusOptions, startConsensus } from './parts/consensus.ts';
import { startEncryption } from './parts/encryption.ts';
import { startEtcd } from './parts/etcd.ts';
import { startGate } from './parts/gate.ts';
import { startGrpc } from './parts/grpc.ts';
import { startHttps } from './parts/https.ts';
import { startLeading } from './parts/leader/index.ts';
import { followMembers } from './parts/members.ts';
import { awaitClientsMoved } from './parts/own-endpoint.ts';
import { type MasterContext, RunningParts } from './parts/part.ts';
import { startServing } from './parts/serving.ts';
import { completeStartOptions, type ReleasedStartOptions } from './released-options.ts';
import { LiveSettings } from './settings/live-settings.ts';

export interface Master {
  /**
   * Drains and stops all parts. A leader first tries to transfer its leadership, and running requests get a short time
   * to finish.
   */
  stop(): Promise<void>;
}

export interface StartOptions extends ConsensusOptions {
  /** Called right before the listeners open. */
  beforeServing(): Promise<void>;
  /** Called if this member is running on another host. This master is then a copy and must not continue. */
  onCopy(reason: string): void;
  /**
   * Called if this master has moved and its log may lack entries that it acknowledged. It must be admitted as a new
   * member. Default: `onCopy`.
   */
  onOutdated?(reason: string): void;
  /**
   * Called when an administrator requests a restart. Returns at once.
   * @throws Error that says why the master could not start again
   */
  onRestart(): void;
  /** Called if too few masters for a quorum have data. This master must continue alone in `epoch`. */
  onNextEpoch(epoch: number): void;
  /** Called if the cluster has moved to `epoch` without this master's data. */
  onEpochBegun(epoch: number, reason: string): void;
  /** Called after this master was removed from the cluster and has stopped. */
  onRemoved(): Promise<void>;
}

/** Returns undefined if the signal aborts before the master has caught up. */
export async function startMaster(
  config: MasterConfig,
  logger: Logger,
  given: ReleasedStartOptions,
): Promise<Master | undefined> {
  const options = completeStartOptions(given);
  const ending = new AbortController();
  const context: MasterContext = {
    config,
    settings: new LiveSettings(config, logger.child({ part: 'settings' })),
    self: config.members.find((member) => member.id === config.memberId)!,
    logger,
    clusterLogger: logger.child({ part: 'cluster' }),
    load: new LoopLoad(),
    ending: ending.signal,
  };
  const parts = new RunningParts(logger);

  const consensus = await startConsensus(context, options);
  if (!consensus) return undefined;
  parts.add(consensus);
  await options.beforeServing();

  const certificates = followCertificates(context);
  const members = followMembers(context, consensus, certificates, {
    onBroken: options.onBroken,
    onCopy: options.onCopy,
    onOutdated: options.onOutdated ?? options.onCopy,
    onStateLost: options.onStateLost,
    onNextEpoch: options.onNextEpoch,
    onEpochBegun: options.onEpochBegun,
    onRebuilding: (name, reason) =>
      api.warnOf(name, 'Rebuilding', `${name} has lost or discarded its data and is being rebuilt: ${reason}`),
  });
  parts.add(certificates, members);
  const encryption = await startEncryption(context, consensus, members);
  parts.add(encryption);
  context.settings.follow(encryption.objects, ending.signal);
  const serving = startServing(context, consensus);
  const gate = startGate(context, encryption, members, serving.state);
  parts.add(serving, gate);
  const api = createApi(context, encryption, certificates, gate.gate, members);
  const { store } = consensus;
  const snapshotSource: SnapshotSource = { store, takeSnapshot: () => store.snapshotStream(), identity: config };

  const care = careForCertificates(context, consensus, members, api);
  const https = await startHttps(context, consensus, encryption, certificates, members, api, care);
  const etcd = await startEtcd(context, consensus, certificates, members, gate.gate);
  const grpc = await startGrpc(
    context,
    consensus,
    encryption,
    certificates,
    members,
    api,
    care,
    snapshotSource,
    options.onRestart,
    serving.state,
  );
  https.known.pods = () => grpc.dispatcher.pods();
  parts.add(https, etcd, grpc);
  parts.add(
    startLeading(context, { consensus, encryption, members, api, https, grpc, certificates, care }, snapshotSource),
  );
  parts.add(grpc.health);
  followAuditLog(context, api);
  members.announce();
  care.start();
  const { apiAddress, grpcAddress, raftAddress } = context.self;
  logger.info({ api: apiAddress, grpc: grpcAddress, raft: raftAddress }, 'master started');

  const stop = async () => {
    ending.abort();
    await parts.drain();
    if (consensus.hasOtherVoters()) await awaitClientsMoved(context, consensus, members, api);
    await parts.stop();
  };
  let stopped: Promise<void> | undefined;
  const master: Master = { stop: () => (stopped ??= stop()) };
  stopWhenRemoved(context, consensus, master, options);
  return master;
}

function stopWhenRemoved(
  { clusterLogger: logger, ending }: MasterContext,
  { raft }: Consensus,
  master: Master,
  { onRemoved }: Pick<StartOptions, 'onRemoved'>,
): void {
  const look = async () => {
    const { role } = await raft.status();
    if (role !== 'removed' || ending.aborted) return;
    await master.stop();
    await onRemoved();
  };
  const onFailure = (error: Error) =>
    logger.warn({ reason: error.message }, 'could not check whether this master is still a member');
  raft.onMembers(() => void look().catch(onFailure));
  void look().catch(onFailure);
}
