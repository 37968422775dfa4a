/** A master's etcd v3 API, on its own listener: etcd's services and `trimast.kv.v1`. */

import type { TLSSocket } from 'node:tls';
import type { Serving } from '../../lib/cluster-protocol/serving.ts';
import { type Call, grpcStatus, LeanServer, type Method, type PeerIdentity } from '../../lib/lean-grpc/index.ts';
import type { Logger } from '../../lib/logger.ts';
import { RefusalLog, type ScreenClient } from '../../lib/tls/admit-client.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { Store } from '../../store/types.ts';
import { kvStreamMethods } from '../kv/kv-stream-service.ts';
import { clusterMethods, type MemberDirectory } from './cluster-service.ts';
import { electionMethods } from './election-service.ts';
import { HeaderSource } from './header.ts';
import { healthMethods } from './health-service.ts';
import { etcdHttp } from './http/index.ts';
import { kvMethods } from './kv-service.ts';
import { requiringLeader } from './leader-watch.ts';
import { leaseMethods } from './lease-service.ts';
import { lockMethods } from './lock-service.ts';
import { maintenanceMethods } from './maintenance-service.ts';
import { ReadGate } from './read-gate.ts';
import { whileServing } from './serving-watches.ts';
import { bboltSnapshot } from './snapshot/etcd-database.ts';
import { defaultUserLimits, type EtcdUserLimits, UserCounter } from './user-limits.ts';
import { watchMethods } from './watch-service.ts';

export type { MemberDirectory } from './cluster-service.ts';

/** The organizations whose certificates may use this API. It exposes the whole store, including Kubernetes Secrets. */
export const etcdClientOrganizations: readonly string[] = ['trimast:etcd-clients', 'system:masters', 'trimast:masters'];

/**
 * The number of listening sockets. There are several because etcd clients open many connections at once. See
 * LeanServer.
 */
const acceptors = 16;

export interface EtcdApiOptions {
  readonly clusterId: string;
  readonly memberId: number;
  readonly store: Store;
  readonly raft: Pick<
    RaftNode<unknown>,
    'status' | 'leadership' | 'onLeadership' | 'members' | 'changeMembership' | 'transferLeadership'
  >;
  readonly directory: MemberDirectory;
  /** If absent, the listener uses no TLS. For tests. */
  readonly tls?: { readonly caFile: string; readonly certFile: string; readonly keyFile: string } | undefined;
  /** Adds checks per connection and per method. If absent, every client that may connect can call every method. */
  readonly entrance?: EtcdEntrance | undefined;
  /**
   * Ends and refuses watches, and fails the gRPC health check, while this master is stale. If absent, losing the leader
   * ends only streams whose clients require a leader.
   */
  readonly serving?: Serving | undefined;
  readonly userLimits?: EtcdUserLimits | undefined;
  readonly logger: Logger;
}

export interface EtcdEntrance {
  readonly screen: ScreenClient;
  /** Wraps the method with its access rule. */
  guard(path: string, method: Method): Method;
}

export function createEtcdServer(options: EtcdApiOptions): LeanServer {
  const { store, raft, logger, tls, entrance, userLimits = defaultUserLimits } = options;
  const methods = etcdMethods(options);
  const calls = new UserCounter(userLimits, 'calls');
  for (const [path, method] of methods) methods.set(path, limited(method, calls));
  const connections = new UserCounter(userLimits, 'connections');
  const screen: ScreenClient = (socket) => entrance?.screen(socket) ?? countConnection(socket, connections);
  if (entrance) for (const [path, method] of methods) methods.set(path, entrance.guard(path, method));
  const onFailure = (path: string, error: unknown) =>
    logger.error(
      { err: error, path, leaderId: raft.leadership().leaderId, revision: store.revision },
      'an etcd API call failed',
    );
  return new LeanServer({
    methods,
    http: etcdHttp({ methods, onFailure }, store, raft),
    tls,
    acceptors,
    ...(tls && { refuse: refusePeer, refusals: new RefusalLog(logger, screen) }),
    onFailure,
  });
}

function limited(method: Method, calls: UserCounter): Method {
  const passes = (call: Call): boolean => {
    const { commonName } = call.peer;
    const refusal = calls.take(commonName);
    if (refusal === undefined) call.onClosed(() => calls.release(commonName));
    else call.fail(grpcStatus.resourceExhausted, refusal);
    return refusal === undefined;
  };
  return method.kind === 'stream'
    ? { kind: method.kind, handle: (call) => (passes(call) ? method.handle(call) : undefined) }
    : { kind: method.kind, handle: (request, call) => (passes(call) ? method.handle(request, call) : undefined) };
}

function countConnection(socket: TLSSocket, connections: UserCounter): string | undefined {
  const user = String(socket.getPeerCertificate().subject?.CN ?? '');
  const refusal = connections.take(user);
  if (refusal === undefined) socket.once('close', () => connections.release(user));
  return refusal;
}

export function etcdMethods(options: EtcdApiOptions): Map<string, Method> {
  const { clusterId, memberId, store, raft, directory, userLimits, serving } = options;
  const header = new HeaderSource(clusterId, memberId, store, raft);
  const gate = new ReadGate(store);
  const database = () =>
    bboltSnapshot(store, raft.members(), directory, store.stateHash().appliedIndex, raft.leadership().term);
  return requiringLeader(raft, [
    ...kvMethods(store, header, gate),
    ...whileServing(serving, watchMethods(store, header, raft, userLimits)),
    ...leaseMethods(store, header, raft),
    ...clusterMethods(store, header, raft, directory),
    ...maintenanceMethods(store, header, raft, database),
    ...lockMethods(store, header),
    ...whileServing(serving, electionMethods(store, header)),
    ...healthMethods(() => raft.leadership().leaderId !== undefined && serving?.staleReason() === undefined),
    ...kvStreamMethods(store, gate),
  ]);
}

function refusePeer({ commonName, organizations }: PeerIdentity): string | undefined {
  if (organizations.some((organization) => etcdClientOrganizations.includes(organization))) return undefined;
  return `etcdserver: permission denied: the certificate of "${commonName}" has none of the organizations ${etcdClientOrganizations.join(', ')}`;
}
