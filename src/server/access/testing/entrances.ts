/**
 * Runs a master's API, gRPC and etcd ports in this process, over one in-memory store and one gate, and collects the
 * audit events in a list.
 */
import { Auditor } from '../../../apiserver/audit/index.ts';
import { parsePolicy } from '../../../apiserver/audit/policy.ts';
import { Revocations } from '../../../apiserver/authentication/revocations.ts';
import type { Fairness } from '../../../apiserver/fairness/index.ts';
import { gatedClient } from '../../../apiserver/gate/gated-client.ts';
import { Gate } from '../../../apiserver/gate/index.ts';
import { requireRule } from '../../../apiserver/gate/rules.ts';
import type { Exchange } from '../../../apiserver/http/exchange.ts';
import { WatchSeats } from '../../../apiserver/http/watch-seats.ts';
import { startHttpHarness } from '../../../apiserver/testing/http-harness.ts';
import { ClusterService } from '../../../gen/trimast/cluster/v1/cluster_pb.ts';
import { createEtcdServer } from '../../../grpc-api/etcd/index.ts';
import type { EtcdUserLimits } from '../../../grpc-api/etcd/user-limits.ts';
import { addHealthService, addResourceService } from '../../../grpc-api/index.ts';
import { systemClock } from '../../../lib/clock.ts';
import { listenForGrpc } from '../../../lib/grpc/listener.ts';
import { createGrpcServer } from '../../../lib/grpc/server.ts';
import { addService, type ServiceHandlers } from '../../../lib/grpc/service.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';
import { ReloadingCertificates } from '../../../lib/tls/reloading-certificates.ts';
import { createMemoryStore } from '../../../store/testing/memory-proposer.ts';
import { SigningAuthority } from '../../certificates/signing-authority.ts';
import { createIdentityRoutes } from '../../users/routes.ts';
import { etcdEntrance } from '../etcd-entrance.ts';
import { GrpcEntrance } from '../grpc-entrance.ts';
import { machineRule } from '../machine-routes.ts';

export interface AuditEvent {
  readonly verb: string;
  readonly requestURI: string;
  readonly user: { readonly username: string };
  readonly sourceIPs?: readonly string[];
  readonly responseStatus: { readonly code: number };
}

interface EntranceLimits {
  readonly fairness?: Fairness;
  readonly userLimits?: EtcdUserLimits;
}

const policy = 'apiVersion: audit.k8s.io/v1\nkind: Policy\nomitStages: [RequestReceived]\nrules: [{level: Metadata}]';

/** Starts the ports. A user may have two watches and two other calls at a time. */
export async function startEntrances({ fairness, userLimits }: EntranceLimits = {}) {
  const { store, proposer } = createMemoryStore();
  const events: AuditEvent[] = [];
  const masters = new Set<string>();
  const ending = new AbortController();
  const sink = { write: (event: object) => void events.push(event as AuditEvent), close: async () => undefined };
  const revocations = new Revocations({ store, clock: systemClock, isMaster: (name) => masters.has(name) });
  const limits = { total: 100, perUser: 2 };
  const gate = new Gate({
    revocations,
    fairness,
    auditor: new Auditor(parsePolicy(policy), [sink], systemClock),
    watches: new WatchSeats(limits),
    calls: new WatchSeats(limits, 'calls'),
  });
  revocations.watch(() => gate.closeRevokedConnections(), ending.signal);

  const machines = (exchange: Exchange) => {
    const { pathname } = exchange.url;
    requireRule(exchange.context.user, machineRule(exchange.request.method, pathname), pathname);
    return identityRoutes(exchange);
  };
  const http = await startHttpHarness({ gate, machines }, { revocations });
  const { pki, clientFor } = http;
  const tls = pki.files('master');
  const signing = new SigningAuthority({ certFile: pki.caFile, keyFile: `${pki.path}/ca.key` });
  const identityRoutes: (exchange: Exchange) => Promise<void> = createIdentityRoutes({
    ...{ store, revocations, clientFor, signing, logger },
    caFile: pki.caFile,
    clock: systemClock,
  });

  const entrance = new GrpcEntrance(gate);
  const server = createGrpcServer({ interceptors: [entrance.interceptor] });
  addResourceService(server, (user) => gatedClient(clientFor(user), gate, { user, isLimited: true }), logger);
  const health = addHealthService(server, [], () => true);
  const answer = (_: unknown, callback: (error: null, response: object) => void) => callback(null, {});
  const cluster = { getCluster: answer, getHashes: answer } as unknown as ServiceHandlers<typeof ClusterService>;
  addService(server, ClusterService, cluster);
  const certificates = new ReloadingCertificates(tls);
  const { onConnection } = entrance;
  const listener = await listenForGrpc(server, { host: '127.0.0.1', port: 0, certificates, onConnection, logger });

  const raft = {
    leadership: () => proposer.leadership(),
    onLeadership: proposer.onLeadership.bind(proposer),
    members: () => [],
  };
  const etcd = createEtcdServer({
    ...{ clusterId: 'test', memberId: 1, store, tls, logger, userLimits },
    raft: raft as never,
    directory: { etcdAddress: () => undefined, newMemberId: () => 2 },
    entrance: etcdEntrance(gate),
  });
  const etcdPort = await etcd.listen('127.0.0.1', 0);
  return {
    ...{ http, gate, revocations, events, masters, store, raft },
    grpcAddress: `127.0.0.1:${listener.port}`,
    etcdAddress: `127.0.0.1:${etcdPort}`,
    async stop() {
      ending.abort();
      health.stop();
      listener.close();
      server.forceShutdown();
      await Promise.all([etcd.stop(), http.stop()]);
    },
  };
}
