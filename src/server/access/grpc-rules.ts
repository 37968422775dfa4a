/** The access rule of each method on the gRPC port. A method that is not listed is refused. */
import type { AccessRule } from '../../apiserver/gate/rules.ts';

const services: Readonly<Record<string, Readonly<Record<string, AccessRule>>>> = {
  'trimast.resource.v1.ResourceService': {
    Get: 'rbac',
    List: 'rbac',
    Watch: 'rbac',
    Create: 'rbac',
    Update: 'rbac',
    Patch: 'rbac',
    Delete: 'rbac',
  },
  'trimast.dispatcher.v1.DispatcherService': {
    Session: 'node',
    Heartbeat: 'node',
    IssueToken: 'node',
    FindContent: 'node',
    FindImage: 'node',
    LastSeen: 'master',
  },
  'trimast.network.v1.NetworkService': { WatchNetwork: 'node' },
  'trimast.cluster.v1.ClusterService': {
    GetCluster: 'administrator',
    Snapshot: 'administrator',
    ChangeMembership: 'administrator',
    GetHashes: 'administrator',
    Restart: 'administrator',
    Announce: 'master',
    Rejoin: 'master',
  },
  'trimast.encryption.v1.EncryptionService': {
    GetStatus: 'administrator',
    RotateDataKey: 'administrator',
    RecordKeysExport: 'administrator',
  },
  'grpc.health.v1.Health': { Check: 'public', List: 'public', Watch: 'public' },
  'grpc.reflection.v1.ServerReflection': { ServerReflectionInfo: 'public' },
  'grpc.reflection.v1alpha.ServerReflection': { ServerReflectionInfo: 'public' },
};

/** The rules by method path, `/package.Service/Method`. */
export const grpcRules: ReadonlyMap<string, AccessRule> = new Map(
  Object.entries(services).flatMap(([service, methods]) =>
    Object.entries(methods).map(([method, rule]) => [`/${service}/${method}`, rule] as const),
  ),
);

/** The only call that a removed master may make. `leave` and `reset` use it to learn that the removal is complete. */
export const membershipQuestion = '/trimast.cluster.v1.ClusterService/GetCluster';
