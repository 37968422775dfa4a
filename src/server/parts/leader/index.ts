/** Runs the leader loops while this master is leader, and transfers leadership when it shuts down. */

import type { Socket } from 'node:net';
import { identities } from '../../../apiserver/types.ts';
import { identityOf } from '../../../backup/volumes/ownership.ts';
import { countedClient } from '../../../client/counted-client.ts';
import { systemClock } from '../../../lib/clock.ts';
import type { SnapshotSource } from '../../cluster/snapshot-source.ts';
import { Trial } from '../../cluster-version/trial.ts';
import { type LeaderLoop, runLeaderLoops } from '../../leader-loops.ts';
import { LeadershipHistory } from '../../leadership-history.ts';
import { isEverywhere, listeningAt } from '../../listening.ts';
import { splitAddress } from '../../load-config.ts';
import { nodeBalancerSettings } from '../../node-balancer-settings.ts';
import { restoreIdKey } from '../../offline/restore-id.ts';
import { restartingLoop } from '../../settings/restarting-loop.ts';
import { holdVirtualAddress } from '../../virtual-address.ts';
import { type Api, controllerUser, systemUser } from '../api.ts';
import type { CertificateCare } from '../certificate-care.ts';
import type { Certificates } from '../certificates.ts';
import type { Consensus } from '../consensus.ts';
import type { ReadableStore } from '../encryption.ts';
import type { GrpcPort } from '../grpc.ts';
import type { Https } from '../https.ts';
import type { Members } from '../members.ts';
import { withdrawAsLeader } from '../own-endpoint.ts';
import type { MasterContext, Part } from '../part.ts';
import { bootstrap } from './bootstrap.ts';
import { startContainment } from './containment.ts';
import { existingServiceLoop, serviceKeeper } from './kubernetes-service.ts';
import { upkeep } from './upkeep.ts';
import { workloads } from './workloads.ts';

/**
 * The timeout of the leadership transfer. It is short, because no master may be left to take over when the whole
 * cluster shuts down.
 */
const handOverTimeoutMs = 1_000;

/** The parts that the leader loops use. */
export interface LeaderParts {
  readonly consensus: Consensus;
  readonly encryption: ReadableStore;
  readonly members: Members;
  readonly api: Api;
  readonly https: Https;
  readonly grpc: GrpcPort;
  readonly certificates: Certificates;
  readonly care: CertificateCare;
}

export function startLeading(context: MasterContext, parts: LeaderParts, snapshotSource: SnapshotSource): Part {
  const { logger, load } = context;
  const { consensus, encryption, members, api, https, grpc, certificates, care } = parts;
  const { raft } = consensus;
  const containment = startContainment(context, api, members);
  const leaders = new LeadershipHistory(raft, systemClock);
  const previousLeader = () => {
    const id = leaders.read().reigns.findLast(({ leaderId }) => leaderId !== context.self.id)?.leaderId;
    return members.directory.others().find((member) => member.id === id)?.apiAddress;
  };
  const backupIdentity = () => {
    const restoreId = consensus.store.get(restoreIdKey)?.value;
    const { clusterId, epoch = 1 } = context.config;
    return identityOf(clusterId, epoch, restoreId && Buffer.from(restoreId).toString());
  };
  const trial = new Trial(encryption.objects);
  const keepService = serviceKeeper(context, members, { raft, certificates: certificates.own });
  const leading = runLeaderLoops({
    proposer: raft,
    // The loops call the API in this process, so the `host` label of their request metrics is `localhost`.
    clientFor: (term, name) =>
      countedClient(api.clientFor(name ? controllerUser(name) : systemUser(identities.leaderUser), term), 'localhost'),
    // Urgent loops start first, and then the others in this order.
    loops: [
      restartingLoop(context.settings, logger, {
        name: 'virtual-address',
        urgent: true,
        select: ({ current }) => current.network.virtualAddress,
        create: (config) => virtualAddress({ ...context, config }, https, previousLeader()),
      }),
      existingServiceLoop(keepService),
      bootstrap(context, members, keepService),
      ...workloads(context, api, https, grpc, certificates, containment.guard, backupIdentity, trial).map(
        containment.whenReady,
      ),
      ...upkeep(context, consensus, encryption, members, api, https, snapshotSource),
      care.loop,
    ],
    isBusy: () => load.isBusy,
    clock: systemClock,
    logger,
  });
  return {
    name: 'leader',
    stop: containment.stop,
    async drain() {
      leading.stop();
      if (!raft.leadership().isLeader || !consensus.hasOtherVoters()) return;
      await withdrawAsLeader(
        context,
        members,
        api.clientFor(systemUser(identities.leaderUser), raft.leadership().term),
      );
      await raft
        .transferLeadership(undefined, { timeoutMs: handOverTimeoutMs })
        .catch((error: unknown) => logger.warn({ error: String(error) }, 'leadership transfer failed'));
    },
  };
}

/** Returns the loop that holds the virtual IP, or an empty list if none is configured. */
function virtualAddress(
  { config, self, clusterLogger: logger }: MasterContext,
  { server }: Https,
  previousApiAddress: string | undefined,
): LeaderLoop[] {
  const address = config.network.virtualAddress;
  if (address === undefined) return [];
  const listening = listeningAt(config.listen, self.apiAddress);
  const { port } = listening;
  const accept = isEverywhere(listening) ? undefined : (socket: Socket) => server.accept(socket);
  const { isEnabled, reservedPorts: ownPorts } = nodeBalancerSettings(config)!;
  const previous = previousApiAddress ? splitAddress(previousApiAddress) : undefined;
  const handover = isEnabled ? { previous, ownPorts } : undefined;
  return [
    {
      name: 'virtual-address',
      urgent: true,
      start: ({ signal }) =>
        void holdVirtualAddress({ address, port, accept, handover, clock: systemClock, logger, signal }),
    },
  ];
}
