/**
 * The components that a simulated master runs on top of its store. The API, the scheduler and the controllers are
 * assembled by the real functions in `src/server`, without sockets.
 */
import type { Server } from '@grpc/grpc-js';
import { resources } from '../../../src/api/types.ts';
import { ensureBootstrapObjects } from '../../../src/apiserver/bootstrap.ts';
import { Gate } from '../../../src/apiserver/gate/index.ts';
import { findObject } from '../../../src/apiserver/local-client.ts';
import { identities, type UserInfo } from '../../../src/apiserver/types.ts';
import type { ApiClient } from '../../../src/client/types.ts';
import { defaultGraceMs } from '../../../src/controllers/node-lifecycle/controller.ts';
import { createDispatcher, createLastSeenPeer, type Dispatcher } from '../../../src/dispatcher/index.ts';
import { addResourceService } from '../../../src/grpc-api/resource-service.ts';
import { systemClock as clock } from '../../../src/lib/clock.ts';
import type { RaftNode } from '../../../src/raft/types.ts';
import type { MemberDirectory } from '../../../src/server/cluster/member-directory.ts';
import { compactionLoop } from '../../../src/server/compaction.ts';
import type { MasterConfig } from '../../../src/server/config.ts';
import { ensureObject } from '../../../src/server/ensure-object.ts';
import { type LeaderLoop, runLeaderLoops } from '../../../src/server/leader-loops.ts';
import { type Api, controllerUser, createApi, systemUser } from '../../../src/server/parts/api.ts';
import type { Certificates } from '../../../src/server/parts/certificates.ts';
import type { Consensus } from '../../../src/server/parts/consensus.ts';
import type { ReadableStore } from '../../../src/server/parts/encryption.ts';
import type { GrpcPort } from '../../../src/server/parts/grpc.ts';
import type { Https } from '../../../src/server/parts/https.ts';
import { existingServiceLoop, serviceKeeper } from '../../../src/server/parts/leader/kubernetes-service.ts';
import { workloads } from '../../../src/server/parts/leader/workloads.ts';
import type { Members } from '../../../src/server/parts/members.ts';
import type { MasterContext } from '../../../src/server/parts/part.ts';
import { startServing } from '../../../src/server/parts/serving.ts';
import { ensureServiceCidr } from '../../../src/server/service-ranges.ts';
import type { ServingState } from '../../../src/server/serving/serving-state.ts';
import { LiveSettings } from '../../../src/server/settings/live-settings.ts';
import type { Store } from '../../../src/store/types.ts';
import { withLateCaches, withoutEvents, withRequestsNoted } from './clients.ts';
import type { Master } from './master.ts';

export interface ControlPlane {
  readonly store: Store;
  readonly raft: RaftNode<unknown>;
  readonly serving: ServingState;
  /** A client that acts as a cluster administrator on another machine. */
  readonly adminClient: ApiClient;
}

const admin: UserInfo = { name: 'admin', groups: [identities.mastersGroup, identities.authenticatedGroup] };
const simulatedLoops = new Set(['scheduler', 'controllers']);
/** A CA certificate whose private key was discarded. The API accepts only a real one in a ClusterTrustBundle. */
const ca = `-----BEGIN CERTIFICATE-----
MIIBRDCB96ADAgECAhQXIbiPQPKXcmVMJ0mrWn8nVo9dAzAFBgMrZXAwFzEVMBMG
A1UEAwwMc2ltdWxhdGVkLWNhMCAXDTI2MTIzMDA2MDkxNFoYDzIxMjYxMjA2MDYw
OTE0WjAXMRUwEwYDVQQDDAxzaW11bGF0ZWQtY2EwKjAFBgMrZXADIQB01DpmZFfB
bUt+1fmp1fhWtaftWcQDO5PsjTqqvFKLFaNTMFEwHQYDVR0OBBYEFM7nLJLie5wH
+UGff6/c2X9oWyShMB8GA1UdIwQYMBaAFM7nLJLie5wH+UGff6/c2X9oWyShMA8G
A1UdEwEB/wQFMAMBAf8wBQYDK2VwA0EAo8cMm9x5pUTIkWFfQV6PdgBfIGMclbFC
LbGAGwqxFX8O3pnrYh3DXZX6zHaI4+dftTJU1aoRaOYOx/957H1EDg==
-----END CERTIFICATE-----
`;
const certificates = { own: { current: { ca } } } as unknown as Certificates;

export function startControlPlane(master: Master, store: Store, raft: RaftNode<unknown>): ControlPlane {
  const { logger, world } = master;
  const context = contextOf(master);
  const serving = startServing(context, { raft } as Consensus).state;
  const wired = createApi(context, { objects: store } as unknown as ReadableStore, certificates, new Gate({ serving }));
  const { isLean } = world.scenario;
  const api: Api = {
    ...wired,
    client: withLateCaches(wired.client, master),
    clientFor: isLean ? (user, term) => withoutEvents(wired.clientFor(user, term)) : wired.clientFor,
  };
  const dispatcher = startDispatcher(master, store, api, serving);
  const keepService = serviceKeeper(context, membersOf(master), { raft, certificates: certificates.own });
  const loops: LeaderLoop[] = [
    existingServiceLoop(keepService),
    {
      name: 'bootstrap',
      async start(leader) {
        await (isLean ? ensureSystemNamespaces : ensureBootstrapObjects)(leader.client);
        await ensureServiceCidr(leader.client, context.config.network.serviceCidr, clock.nowMs());
        await keepService(leader);
      },
    },
    ...workloads(context, api, {} as Https, { dispatcher } as GrpcPort, certificates).filter(({ name }) =>
      simulatedLoops.has(name),
    ),
    compactionLoop(store, clock, logger),
  ];
  const clientFor = (term: number, controller?: string) => {
    const user = controller ? controllerUser(controller) : systemUser(identities.leaderUser);
    return withRequestsNoted(api.clientFor(user, term), controller ?? 'leader', world.requests);
  };
  runLeaderLoops({ proposer: raft, clientFor, loops, clock, logger });
  raft.onLeadership(({ isLeader, term }) => isLeader && world.elected(master, term));
  const adminClient = api.remoteClientFor(admin, '10.0.0.99');
  world.watches.start(master, adminClient);
  return { store, raft, serving, adminClient };
}

async function ensureSystemNamespaces(client: ApiClient): Promise<void> {
  for (const name of ['default', 'kube-node-lease'])
    await ensureObject(client, resources.namespaces, { metadata: { name } });
}

function membersOf({ id, world }: Master): Members {
  const all = world.masters.map(({ id, name, address }) => ({
    id,
    name,
    apiAddress: `${address}:6443`,
    learner: false,
  }));
  const directory = { list: () => all, others: () => all.filter((member) => member.id !== id), onChange() {} };
  return { directory: directory as unknown as MemberDirectory } as Members;
}

function contextOf({ id, logger }: Master): MasterContext {
  const network = {
    clusterDomain: 'cluster.local',
    serviceCidr: '10.96.0.0/16',
    podCidr: '10.128.0.0/16',
    nodeCidrMaskSize: 24,
  };
  const config = { memberId: id, serviceAccountKeyFile: 'key', network } as MasterConfig;
  return {
    config,
    settings: new LiveSettings(config, logger),
    logger,
    clusterLogger: logger,
    load: { isBusy: false },
  } as MasterContext;
}

function startDispatcher(
  master: Master,
  store: Store,
  { api, client, clientFor }: Api,
  serving: ServingState,
): Dispatcher {
  const { name, logger, world } = master;
  const peers = world.masters
    .filter((other) => other !== master)
    .map((other) => createLastSeenPeer(other.name, other.grpcAddress, {} as never));
  const dispatcher = createDispatcher({
    masterName: name,
    systemClient: client,
    find: (resource, key) => findObject(store, resource, key),
    clientFor: (user) => withRequestsNoted(clientFor(user), 'node', world.requests),
    issueToken: () => Promise.reject(new Error('simulated pods have no tokens')),
    peers: () => peers,
    followIsolation: (listener) => serving.onChange(() => listener(serving.phase === 'isolated')),
    nodeGraceMs: defaultGraceMs,
    logger,
  });
  api.held.add('pods', (key) => dispatcher.pod(key));
  api.held.add('nodes', (key) => dispatcher.node(key.name));
  const server = master.grpc as unknown as Server;
  dispatcher.addTo(server);
  addResourceService(server, (user) => clientFor(user), logger);
  return dispatcher;
}
