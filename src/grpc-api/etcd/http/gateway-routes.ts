/**
 * Maps the paths of etcd's JSON gateway to gRPC methods, following the `google.api.http` options in its `.proto` files.
 */
import type { DescMethod, DescService } from '@bufbuild/protobuf';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../../../gen/etcd/etcdserverpb/rpc_pb.ts';
import { Election } from '../../../gen/etcd/v3electionpb/v3election_pb.ts';
import { Lock } from '../../../gen/etcd/v3lockpb/v3lock_pb.ts';

const services: readonly (readonly [service: DescService, paths: Readonly<Record<string, string>>])[] = [
  [
    KV,
    {
      Range: 'kv/range',
      Put: 'kv/put',
      DeleteRange: 'kv/deleterange',
      Txn: 'kv/txn',
      Compact: 'kv/compaction',
    },
  ],
  [Watch, { Watch: 'watch' }],
  [
    Lease,
    {
      LeaseGrant: 'lease/grant',
      LeaseRevoke: 'lease/revoke kv/lease/revoke',
      LeaseKeepAlive: 'lease/keepalive',
      LeaseTimeToLive: 'lease/timetolive kv/lease/timetolive',
      LeaseLeases: 'lease/leases kv/lease/leases',
    },
  ],
  [
    Cluster,
    {
      MemberAdd: 'cluster/member/add',
      MemberRemove: 'cluster/member/remove',
      MemberUpdate: 'cluster/member/update',
      MemberList: 'cluster/member/list',
      MemberPromote: 'cluster/member/promote',
    },
  ],
  [
    Maintenance,
    {
      Alarm: 'maintenance/alarm',
      Status: 'maintenance/status',
      Defragment: 'maintenance/defragment',
      Hash: 'maintenance/hash',
      HashKV: 'maintenance/hashkv',
      Snapshot: 'maintenance/snapshot',
      MoveLeader: 'maintenance/transfer-leadership',
      Downgrade: 'maintenance/downgrade',
    },
  ],
  [
    Auth,
    {
      AuthEnable: 'auth/enable',
      AuthDisable: 'auth/disable',
      AuthStatus: 'auth/status',
      Authenticate: 'auth/authenticate',
      UserList: 'auth/user/list',
      RoleList: 'auth/role/list',
    },
  ],
  [Lock, { Lock: 'lock/lock', Unlock: 'lock/unlock' }],
  [
    Election,
    {
      Campaign: 'election/campaign',
      Proclaim: 'election/proclaim',
      Leader: 'election/leader',
      Observe: 'election/observe',
      Resign: 'election/resign',
    },
  ],
];

export const gatewayRoutes: ReadonlyMap<string, DescMethod> = new Map(
  services.flatMap(([service, paths]) =>
    service.methods.flatMap((method) =>
      (paths[method.name]?.split(' ') ?? []).map((path): [string, DescMethod] => [`/v3/${path}`, method]),
    ),
  ),
);
