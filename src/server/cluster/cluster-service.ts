/**
 * Implements `trimast.cluster.v1`, for administrators and other masters. Any master serves it, and forwards membership
 * changes to the leader through Raft.
 */
import * as grpc from '@grpc/grpc-js';
import { identities } from '../../apiserver/types.ts';
import { ClusterService, Member_Role } from '../../gen/trimast/cluster/v1/cluster_pb.ts';
import { addService, peerSubject, type ServiceHandlers } from '../../lib/grpc/service.ts';
import type { Logger } from '../../lib/logger.ts';
import { programState, programVersion } from '../../lib/process/program.ts';
import type { RaftNode } from '../../raft/types.ts';
import type { Store } from '../../store/types.ts';
import type { ClusterLevel } from '../cluster-version/cluster-level.ts';
import { downgradeProblem, knownLevel } from '../cluster-version/levels.ts';
import { ClusterCallError, toServiceError } from './cluster-call-error.ts';
import type { MemberDirectory } from './member-directory.ts';
import { fromWire, toWire } from './member-record.ts';
import type { MemberRegistry } from './member-registry.ts';
import type { Membership } from './membership.ts';
import { completeServiceOptions, type ReleasedServiceOptions } from './released-options.ts';
import { type SnapshotSource, sendSnapshot } from './snapshot-source.ts';

/** Limits concurrent snapshots, because each keeps in memory the data that has been overwritten since it began. */
const maxSnapshots = 2;
const masterUserPrefix = 'trimast:master:';

type Handlers = ServiceHandlers<typeof ClusterService>;
type Caller = Parameters<typeof peerSubject>[0];

export interface ClusterServiceOptions {
  readonly memberId: number;
  readonly raft: Pick<RaftNode<unknown>, 'status'>;
  readonly store: Pick<Store, 'revision' | 'hashMarks'>;
  readonly snapshotSource: SnapshotSource;
  readonly membership: Membership;
  readonly registry: MemberRegistry;
  readonly directory: MemberDirectory;
  readonly level: Pick<ClusterLevel, 'current'>;
  /**
   * Schedules a restart of this master.
   * @throws Error that says why it could not start again; the master then keeps running
   */
  readonly restart: () => void;
  /** Returns why this master is not serving, or undefined if it is. */
  readonly refusal: () => string | undefined;
  /** Returns the known problems of other members, by member ID. */
  readonly problems: () => ReadonlyMap<number, string>;
  readonly logger: Logger;
}

export function addClusterService(server: grpc.Server, given: ReleasedServiceOptions): void {
  const options = completeServiceOptions(given);
  const { memberId, store, snapshotSource, membership, registry, directory, refusal, logger } = options;
  let snapshots = 0;

  const snapshot: Handlers['snapshot'] = (call) => {
    const run = async () => {
      requireOperator(call);
      requireServing(refusal);
      if (snapshots >= maxSnapshots)
        throw new ClusterCallError(
          grpc.status.RESOURCE_EXHAUSTED,
          `this master is already sending ${snapshots} snapshots, which is the limit: try again later`,
        );
      snapshots++;
      try {
        await sendSnapshot(call as unknown as grpc.ServerWritableStream<unknown, object>, snapshotSource);
      } finally {
        snapshots--;
      }
    };
    run().then(
      () => call.end(),
      (error: unknown) => {
        logger.warn({ reason: (error as Error).message }, 'could not send a snapshot');
        call.emit('error', toServiceError(error));
      },
    );
  };

  const members = () =>
    directory.list().map((member) => ({
      record: toWire({ publicKey: '', signature: '', sequence: 0, ...registry.get(member.id), ...member }),
      role: member.learner ? Member_Role.LEARNER : Member_Role.VOTER,
      matchIndex: 0n,
      active: false,
      isolated: (member.id === memberId ? refusal() : options.problems().get(member.id)) ?? '',
    }));

  addService(server, ClusterService, {
    snapshot,
    getCluster: unary(async (call) => {
      requireOperator(call);
      const { term, leaderId, lastIndex, peers } = await options.raft.status();
      const { clusterId, epoch = 1 } = snapshotSource.identity;
      return {
        clusterId,
        epoch,
        term: BigInt(term),
        leaderId: BigInt(leaderId ?? 0),
        revision: BigInt(store.revision),
        lastIndex: BigInt(lastIndex),
        version: programVersion,
        knownLevel,
        level: options.level.current,
        members: members().map((member) => {
          const id = Number(member.record.id);
          const peer = peers.find((one) => one.id === id);
          const own = id === memberId;
          return {
            ...member,
            matchIndex: BigInt(own ? lastIndex : (peer?.matchIndex ?? 0)),
            active: own || (peer?.active ?? false),
          };
        }),
      };
    }),
    changeMembership: unary(async (call) => {
      requireOperator(call);
      await membership.change(call.request);
      return { members: members() };
    }),
    announce: unary(async (call) => {
      const record = call.request.record && fromWire(call.request.record);
      if (!record)
        throw new ClusterCallError(grpc.status.INVALID_ARGUMENT, 'the announcement contains no member record');
      requireSelf(call, record.name);
      const { lastIndex, lastTerm } = call.request;
      await membership.announce(record, { lastIndex: Number(lastIndex), lastTerm: Number(lastTerm) });
      return {};
    }),
    rejoin: unary(async (call) => {
      requireServing(refusal);
      const { reason, disk, record } = call.request;
      const id = Number(call.request.id);
      const known = directory.list().find((member) => member.id === id) ?? registry.get(id);
      const now = record && fromWire(record);
      // A member that was added only by address has no stored name yet, so the name in its request must match its
      // certificate.
      requireSelf(call, known?.name || now?.name);
      if (now && (now.id !== id || (known?.name && known.name !== now.name)))
        throw new ClusterCallError(grpc.status.INVALID_ARGUMENT, `member ${id} is ${known?.name}, not ${now.name}`);
      await membership.rejoin(id, reason, disk, now);
      return {};
    }),
    restart: unary(async (call) => {
      requireOperator(call);
      const { version, installed, outdated } = programState();
      const restarts = outdated || !call.request.onlyIfOutdated;
      const problem = installed === version ? undefined : downgradeProblem(options.level.current, installed);
      if (problem) throw new ClusterCallError(grpc.status.FAILED_PRECONDITION, problem);
      if (restarts) restartOrRefuse(options.restart);
      return { restarts, version, installedVersion: installed };
    }),
    getHashes: unary(async (call) => {
      requireOperator(call);
      const marks = store.hashMarks().map(({ index, revision, hash }) => ({
        index: BigInt(index),
        revision: BigInt(revision),
        hash,
      }));
      return { id: BigInt(memberId), marks, isolated: refusal() ?? '' };
    }),
  });
}

function unary<Request, Response>(
  action: (call: grpc.ServerUnaryCall<Request, Response>) => Promise<Response>,
): grpc.handleUnaryCall<Request, Response> {
  return (call, callback) => {
    action(call).then(
      (response) => callback(null, response),
      (error: unknown) => callback(toServiceError(error)),
    );
  };
}

/**
 * Schedules the restart.
 * @throws ClusterCallError FAILED_PRECONDITION if the master would not start again
 */
function restartOrRefuse(restart: () => void): void {
  try {
    restart();
  } catch (error) {
    throw new ClusterCallError(
      grpc.status.FAILED_PRECONDITION,
      `it would not start again: ${(error as Error).message}`,
    );
  }
}

function requireServing(refusal: () => string | undefined): void {
  const reason = refusal();
  if (reason !== undefined)
    throw new ClusterCallError(grpc.status.UNAVAILABLE, `this master is not serving: ${reason}`);
}

/**
 * Allows only administrators and masters.
 * @throws ClusterCallError PERMISSION_DENIED
 */
function requireOperator(call: Caller): void {
  const { commonName, organizations } = peerSubject(call);
  const allowed: readonly string[] = [identities.peersOrganization, identities.mastersGroup];
  if (organizations.some((organization) => allowed.includes(organization))) return;
  throw new ClusterCallError(
    grpc.status.PERMISSION_DENIED,
    `"${commonName}" is not an administrator: a certificate with the organization "${identities.mastersGroup}" is needed`,
  );
}

/** Allows only the master called `name`. */
function requireSelf(call: Caller, name: string | undefined): void {
  const { commonName, organizations } = peerSubject(call);
  const isMaster = organizations.includes(identities.peersOrganization);
  if (isMaster && name !== undefined && commonName === masterUserPrefix + name) return;
  throw new ClusterCallError(
    grpc.status.PERMISSION_DENIED,
    name === undefined
      ? `"${commonName}" made a request for a master that the cluster does not know: add that master with "trimast member add"`
      : `"${commonName}" may not act for master ${name}`,
  );
}
