/** Serves the gRPC port, for agents, other masters and other gRPC clients. */

import type * as grpc from '@grpc/grpc-js';
import { resources } from '../../api/types.ts';
import { infoOf } from '../../apiserver/gate/gated-client.ts';
import { endTrail } from '../../apiserver/gate/index.ts';
import { findObject } from '../../apiserver/local-client.ts';
import { defaultGraceMs } from '../../controllers/node-lifecycle/controller.ts';
import { createDispatcher, type Dispatcher } from '../../dispatcher/index.ts';
import { ClusterService } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { DispatcherService } from '../../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { EncryptionService } from '../../gen/trimast/encryption/v1/encryption_pb.ts';
import { NetworkService } from '../../gen/trimast/network/v1/network_pb.ts';
import { ResourceService } from '../../gen/trimast/resource/v1/resource_pb.ts';
import { addHealthService, addReflectionService, addResourceService } from '../../grpc-api/index.ts';
import { listenForGrpc } from '../../lib/grpc/listener.ts';
import { createGrpcServer } from '../../lib/grpc/server.ts';
import { encryptionSettings } from '../../network/wireguard/names.ts';
import { GrpcEntrance } from '../access/grpc-entrance.ts';
import { enterMachineRoute } from '../access/machine-routes.ts';
import { createCertificateServer } from '../certificates/http-answers.ts';
import { addClusterService } from '../cluster/cluster-service.ts';
import { LastSeenPeers } from '../cluster/last-seen-peers.ts';
import { servingMembers } from '../cluster/member-directory.ts';
import type { SnapshotSource } from '../cluster/snapshot-source.ts';
import { addEncryptionService } from '../encryption-service.ts';
import { listenBeside, listeningAt } from '../listening.ts';
import { issuePodToken } from '../pod-token.ts';
import type { ServingState } from '../serving/serving-state.ts';
import type { Api } from './api.ts';
import type { CertificateCare } from './certificate-care.ts';
import type { Certificates } from './certificates.ts';
import type { Consensus } from './consensus.ts';
import type { ReadableStore } from './encryption.ts';
import type { Members } from './members.ts';
import type { MasterContext, Part } from './part.ts';

const maxMessageBytes = 8 * 1024 * 1024;
const drainMs = 1_000;

export interface GrpcPort extends Part {
  readonly dispatcher: Dispatcher;
  /** The port's health service, which is the first to report that this master is shutting down. */
  readonly health: Part;
}

export async function startGrpc(
  { config, settings, self, logger, clusterLogger, load, ending }: MasterContext,
  { store, raft }: Consensus,
  { objects, encryption }: ReadableStore,
  certificates: Certificates,
  { registry, directory, membership, hashWatch, level, revoked }: Members,
  { api, client, clientFor, remoteClientFor, gate }: Api,
  { office }: CertificateCare,
  snapshotSource: SnapshotSource,
  restart: () => void,
  serving?: ServingState,
): Promise<GrpcPort> {
  const lastSeenPeers = new LastSeenPeers(directory, certificates.peerCredentials);
  const dispatcher = createDispatcher({
    masterName: self.name,
    systemClient: client,
    find: (resource, key) => findObject(objects, resource, key),
    clientFor,
    issueToken(user, request) {
      const account = { namespace: request.namespace, name: request.serviceAccount };
      const info = infoOf('create', resources.serviceAccounts, account, 'token');
      // Audits the request without its result, which is a token.
      const trail = gate.audit({ user, info });
      const issued = issuePodToken(api, user, request);
      issued.then(
        () => endTrail(trail, 201),
        (error: Error) => endTrail(trail, error),
      );
      return issued;
    },
    peers: () => lastSeenPeers.current(),
    masters: {
      current: () => servingMembers(directory, 'grpcAddress').map(({ address }) => address),
      onChange: (listener) => directory.onChange(listener),
    },
    revocations: revoked,
    isBusy: () => load.isBusy,
    followIsolation: serving && ((listener) => serving.onChange(() => listener(serving.phase === 'isolated'))),
    nodeGraceMs: config.nodeLifecycle?.graceMs ?? defaultGraceMs,
    get bgp() {
      const { bgp } = settings.current.network;
      return bgp && JSON.stringify(bgp);
    },
    get encryption() {
      return encryptionSettings(settings.current.network);
    },
    logger: logger.child({ part: 'dispatcher' }),
  });
  settings.onChange(
    ({ current: { network } }) => [network.bgp, encryptionSettings(network)],
    ending,
    dispatcher.renewNetworkStreams,
  );
  // Closes the network streams, so that nodes learn from another master that this one is no longer an endpoint of the
  // Service `kubernetes`.
  gate.serving?.onChange(() => {
    const reason = gate.serving?.staleReason();
    if (reason !== undefined) dispatcher.renewNetworkStreams(reason);
  });
  api.held.add('pods', (key) => dispatcher.pod(key));
  api.held.add('nodes', ({ name }) => dispatcher.node(name));
  const entrance = new GrpcEntrance(gate);
  const server = createGrpcServer({
    interceptors: [entrance.interceptor],
    'grpc.max_receive_message_length': maxMessageBytes,
    'grpc.max_send_message_length': maxMessageBytes,
  });
  dispatcher.addTo(server);
  addResourceService(
    server,
    (user, call) => remoteClientFor(user, call.getPeer().replace(/:\d+$/, '')),
    logger.child({ part: 'grpc' }),
  );
  addClusterService(server, {
    memberId: config.memberId,
    raft,
    store,
    snapshotSource,
    membership,
    registry,
    directory,
    level,
    restart,
    refusal: () => (ending.aborted ? 'it is shutting down' : undefined),
    problems: () => hashWatch.problems,
    logger: clusterLogger,
  });
  addEncryptionService(server, encryption);
  addReflectionService(server, [
    ...[ResourceService, DispatcherService, NetworkService],
    ...[ClusterService, EncryptionService],
  ]);
  const health = addHealthService(
    server,
    [ResourceService.typeName, DispatcherService.typeName, NetworkService.typeName],
    () => !ending.aborted && raft.leadership().leaderId !== undefined && gate.serving?.staleReason() === undefined,
  );
  const listening = listeningAt(config.listen, self.grpcAddress);
  const grpcLogger = logger.child({ part: 'grpc' });
  const listener = await listenForGrpc(server, {
    ...listening,
    certificates: certificates.own,
    // Certificate renewal is served here too, because agents know only this port.
    http: createCertificateServer(office, (request) => enterMachineRoute(gate, request)),
    onConnection: entrance.onConnection,
    logger: grpcLogger,
  });
  const endBeside = await listenBeside(listening, (socket) => listener.accept(socket), grpcLogger);
  return {
    name: 'grpc',
    dispatcher,
    health: { name: 'health', drain: () => health.stop() },
    async stop() {
      dispatcher.close();
      lastSeenPeers.close();
      listener.close();
      endBeside();
      await close(server);
    },
  };
}

/** Shuts down gracefully, then forcibly after `drainMs`, so that open streams cannot block the shutdown. */
async function close(server: grpc.Server): Promise<void> {
  const forced = setTimeout(() => server.forceShutdown(), drainMs);
  await new Promise<void>((resolve) => server.tryShutdown(() => resolve()));
  clearTimeout(forced);
}
