/**
 * etcdserverpb.Maintenance, and a minimal etcdserverpb.Auth. There are no users or roles: client certificates determine
 * access.
 */
import { createHash } from 'node:crypto';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequestSchema,
  AlarmResponseSchema,
  AlarmType,
  AuthDisableRequestSchema,
  AuthDisableResponseSchema,
  AuthEnableRequestSchema,
  AuthEnableResponseSchema,
  AuthenticateRequestSchema,
  AuthenticateResponseSchema,
  AuthRoleListRequestSchema,
  AuthRoleListResponseSchema,
  AuthStatusRequestSchema,
  AuthStatusResponseSchema,
  AuthUserListRequestSchema,
  AuthUserListResponseSchema,
  DefragmentRequestSchema,
  DefragmentResponseSchema,
  DowngradeRequest_DowngradeAction as DowngradeAction,
  DowngradeRequestSchema,
  DowngradeResponseSchema,
  HashKVRequestSchema,
  HashKVResponseSchema,
  HashRequestSchema,
  HashResponseSchema,
  MoveLeaderRequestSchema,
  MoveLeaderResponseSchema,
  SnapshotResponseSchema,
  StatusRequestSchema,
  StatusResponseSchema,
} from '../../gen/etcd/etcdserverpb/rpc_pb.ts';
import { type Call, GrpcError, grpcStatus, type Method } from '../../lib/lean-grpc/index.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { Store } from '../../store/types.ts';
import { etcdError, toEtcdError } from './errors.ts';
import type { HeaderSource } from './header.ts';
import { snapshotMessageBytes } from './limits.ts';
import { encode, unary } from './unary.ts';

/** The etcd version whose API this implements. Clients select features by it. */
export const apiVersion = '3.6.8';
export const storageVersion = '3.6.0';
const clusterVersion = '3.6';

export type MaintainedRaft = Pick<RaftNode<unknown>, 'status' | 'leadership' | 'members' | 'transferLeadership'>;
/** Produces a database file in etcd's format: its size and its bytes. */
export type SnapshotSource = () => { readonly bytes: number; readonly chunks: Iterable<Uint8Array> };

export function maintenanceMethods(
  store: Store,
  header: HeaderSource,
  raft: MaintainedRaft,
  snapshotSource: SnapshotSource,
): [string, Method][] {
  const alarms = () =>
    store.usage().alarm === undefined ? [] : [{ memberID: BigInt(header.memberId), alarm: AlarmType.NOSPACE }];

  return [
    [
      '/etcdserverpb.Maintenance/Status',
      unary(StatusRequestSchema, StatusResponseSchema, async () => {
        const status = await raft.status();
        const usage = store.usage();
        const errors = status.leaderId === undefined ? ['etcdserver: no leader'] : [];
        for (const { memberID } of alarms()) errors.push(`memberID:${memberID} alarm:NOSPACE `);
        return {
          header: header.message(),
          version: apiVersion,
          storageVersion,
          // Never 0, because etcdctl divides by it.
          dbSize: BigInt(Math.max(usage.allocatedBytes, usage.bytes, 4_096)),
          dbSizeInUse: BigInt(usage.bytes),
          dbSizeQuota: BigInt(usage.quotaBytes),
          leader: BigInt(status.leaderId ?? 0),
          raftIndex: BigInt(status.commitIndex),
          raftAppliedIndex: BigInt(status.appliedIndex),
          raftTerm: BigInt(status.term),
          isLearner: status.role === 'learner',
          errors,
          downgradeInfo: { enabled: false },
        };
      }),
    ],
    [
      '/etcdserverpb.Maintenance/Alarm',
      unary(AlarmRequestSchema, AlarmResponseSchema, async ({ action, alarm }) => {
        if (action === AlarmAction.GET) return { header: header.message(), alarms: alarms() };
        if (action === AlarmAction.ACTIVATE)
          throw new GrpcError(
            grpcStatus.failedPrecondition,
            `etcdserver: alarm ${alarm === AlarmType.NOSPACE ? 'NOSPACE' : alarm} cannot be activated manually: the only alarm is NOSPACE, and it is raised and cleared automatically`,
          );
        // The alarm clears itself once space is available, so disarming it has no effect.
        return { header: header.message(), alarms: [] };
      }),
    ],
    [
      '/etcdserverpb.Maintenance/Defragment',
      // A no-op: memory is freed as keys and old versions are removed, and there is no file to defragment.
      unary(DefragmentRequestSchema, DefragmentResponseSchema, () => ({ header: header.message() })),
    ],
    [
      '/etcdserverpb.Maintenance/Hash',
      unary(HashRequestSchema, HashResponseSchema, () => {
        const { hash, revision } = store.stateHash();
        return { header: header.message(revision), hash: createHash('sha256').update(hash).digest().readUInt32BE(0) };
      }),
    ],
    [
      '/etcdserverpb.Maintenance/HashKV',
      unary(HashKVRequestSchema, HashKVResponseSchema, async ({ revision }) => {
        const {
          hash,
          compactRevision,
          revision: hashRevision,
        } = await store.hashKv(revision > 0n ? Number(revision) : undefined);
        return {
          header: header.message(),
          hash,
          compactRevision: BigInt(compactRevision),
          hashRevision: BigInt(hashRevision),
        };
      }),
    ],
    [
      '/etcdserverpb.Maintenance/MoveLeader',
      unary(MoveLeaderRequestSchema, MoveLeaderResponseSchema, async ({ targetID }) => {
        if (raft.leadership().leaderId !== header.memberId) throw etcdError('notLeader');
        const target = raft.members().find((member) => BigInt(member.id) === targetID);
        if (!target || target.learner) throw etcdError('badTransferee');
        try {
          await raft.transferLeadership(target.id);
        } catch (cause) {
          throw etcdError('timeout', cause);
        }
        return {};
      }),
    ],
    [
      '/etcdserverpb.Maintenance/Downgrade',
      unary(DowngradeRequestSchema, DowngradeResponseSchema, ({ action }) => {
        // etcd also succeeds when there is no downgrade to cancel.
        if (action === DowngradeAction.CANCEL) return { header: header.message(), version: clusterVersion };
        throw new GrpcError(
          grpcStatus.unimplemented,
          'etcdserver: there is no downgrade mode: install the target version on one member at a time',
        );
      }),
    ],
    [
      '/etcdserverpb.Maintenance/Snapshot',
      {
        kind: 'server-stream',
        handle: (_request, call) =>
          store.linearizable().then(
            () => sendSnapshot(call, snapshotSource()),
            (error: unknown) => call.failWith(toEtcdError(error)),
          ),
      },
    ],
    ...authMethods(header),
  ];
}

/** Sends the file in chunks, followed by its SHA-256 digest, which etcdctl appends and etcdutl verifies. */
async function sendSnapshot(call: Call, { bytes, chunks }: ReturnType<SnapshotSource>): Promise<void> {
  const digest = createHash('sha256');
  let remaining = bytes;
  const send = async (blob: Uint8Array) => {
    const message = encode(SnapshotResponseSchema, {
      remainingBytes: BigInt(remaining),
      blob,
      version: storageVersion,
    });
    if (call.send(message) || call.ended) return;
    await new Promise<void>((resolve) => {
      call.onDrain = resolve;
      call.onCancel = resolve;
    });
  };
  for (const chunk of chunks) {
    for (let start = 0; start < chunk.length; start += snapshotMessageBytes) {
      const part = chunk.subarray(start, start + snapshotMessageBytes);
      digest.update(part);
      remaining -= part.length;
      await send(part);
      if (call.ended) return;
    }
    // Yields to the event loop between chunks.
    await new Promise((resolve) => setImmediate(resolve));
  }
  await send(digest.digest());
  call.end();
}

function authMethods(header: HeaderSource): [string, Method][] {
  return [
    [
      '/etcdserverpb.Auth/AuthStatus',
      unary(AuthStatusRequestSchema, AuthStatusResponseSchema, () => ({
        header: header.message(),
        enabled: false,
        authRevision: 1n,
      })),
    ],
    [
      '/etcdserverpb.Auth/AuthEnable',
      unary(AuthEnableRequestSchema, AuthEnableResponseSchema, () => {
        throw new GrpcError(
          grpcStatus.unimplemented,
          "etcdserver: there are no users or roles: the client's certificate determines its access",
        );
      }),
    ],
    [
      '/etcdserverpb.Auth/AuthDisable',
      unary(AuthDisableRequestSchema, AuthDisableResponseSchema, () => ({ header: header.message() })),
    ],
    [
      '/etcdserverpb.Auth/Authenticate',
      unary(AuthenticateRequestSchema, AuthenticateResponseSchema, () => {
        throw etcdError('authNotEnabled');
      }),
    ],
    [
      '/etcdserverpb.Auth/UserList',
      unary(AuthUserListRequestSchema, AuthUserListResponseSchema, () => ({ header: header.message(), users: [] })),
    ],
    [
      '/etcdserverpb.Auth/RoleList',
      unary(AuthRoleListRequestSchema, AuthRoleListResponseSchema, () => ({ header: header.message(), roles: [] })),
    ],
  ];
}
