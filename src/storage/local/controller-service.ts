/** The CSI Controller service, which manages volumes and snapshots and reports the available capacity. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import {
  type CapacityRange,
  type Controller,
  ControllerServiceCapability_RPC_Type as Rpc,
  type SnapshotSchema,
  type VolumeContentSource,
  type VolumeSchema,
} from '../../gen/csi/v1/csi_pb.ts';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';
import { isBlockWanted, whyNot } from './capabilities.ts';
import { pageOf } from './pages.ts';
import type { Pool } from './pool.ts';
import type { ContentSource, SnapshotRecord, VolumeRecord } from './records.ts';
import { required } from './required.ts';
import type { UnaryMethods } from './serve-unary.ts';
import { minVolumeBytes, type SizeRange } from './sizes.ts';
import type { Snapshots } from './snapshots.ts';
import { isReachable, topologyOf } from './topology.ts';
import { claimOf, contextOf } from './volume-context.ts';
import type { Volumes } from './volumes.ts';

const abilities = [
  Rpc.CREATE_DELETE_VOLUME,
  Rpc.LIST_VOLUMES,
  Rpc.GET_VOLUME,
  Rpc.GET_CAPACITY,
  Rpc.CREATE_DELETE_SNAPSHOT,
  Rpc.LIST_SNAPSHOTS,
  Rpc.GET_SNAPSHOT,
  Rpc.CLONE_VOLUME,
  Rpc.EXPAND_VOLUME,
  Rpc.MODIFY_VOLUME,
  Rpc.SINGLE_NODE_MULTI_WRITER,
];

export interface ControllerParts {
  readonly nodeName: string;
  readonly pool: Pool;
  readonly volumes: Volumes;
  readonly snapshots: Snapshots;
}

export function controllerService(parts: ControllerParts): UnaryMethods<typeof Controller> {
  const { nodeName, pool, volumes, snapshots } = parts;
  const describe = (record: VolumeRecord): MessageInitShape<typeof VolumeSchema> => ({
    volumeId: record.id,
    capacityBytes: BigInt(record.capacityBytes),
    accessibleTopology: [topologyOf(nodeName)],
    ...(record.source && { contentSource: sourceMessage(record.source) }),
  });
  return {
    controllerGetCapabilities: () => ({
      capabilities: abilities.map((type) => ({ type: { case: 'rpc', value: { type } } })),
    }),
    async createVolume(request) {
      const { volumeCapabilities, accessibilityRequirements: where } = request;
      const name = required(request.name, 'name');
      const isBlock = isBlockWanted(volumeCapabilities);
      refuseParameters({ ...request.parameters, ...request.mutableParameters });
      if (!isReachable(nodeName, where?.requisite ?? []))
        throw new GrpcError(
          grpcStatus.resourceExhausted,
          `volumes of node "${nodeName}" cannot be reached from the requested topology`,
        );
      const source = sourceOf(request.volumeContentSource);
      const [size, claim] = [rangeOf(request.capacityRange), claimOf(request.parameters)];
      return { volume: describe(await volumes.create({ name, size, isBlock, source, claim })) };
    },
    async controllerModifyVolume({ volumeId, mutableParameters }) {
      required(volumeId, 'volume_id');
      refuseParameters(mutableParameters);
      const claim = claimOf(mutableParameters);
      await (claim ? volumes.setClaim(volumeId, claim) : volumes.find(volumeId));
      return {};
    },
    async deleteVolume({ volumeId }) {
      await volumes.delete(required(volumeId, 'volume_id'));
      return {};
    },
    async validateVolumeCapabilities({ volumeId, volumeCapabilities, volumeContext, parameters }) {
      const { record } = await volumes.find(required(volumeId, 'volume_id'));
      if (volumeCapabilities.length === 0)
        throw new GrpcError(grpcStatus.invalidArgument, 'volume_capabilities are missing');
      const isOther = (volumeCapabilities[0]?.accessType.case === 'block') !== record.isBlock;
      const message =
        whyNot(volumeCapabilities) ??
        (isOther ? 'the volume mode (Block or Filesystem) differs from that of the existing volume' : undefined);
      return message === undefined ? { confirmed: { volumeCapabilities, volumeContext, parameters } } : { message };
    },
    async controllerGetVolume({ volumeId }) {
      return { volume: describe((await volumes.find(required(volumeId, 'volume_id'))).record), status: {} };
    },
    async listVolumes({ maxEntries, startingToken }) {
      const { entries, nextToken } = pageOf(await volumes.list(), maxEntries, startingToken);
      return {
        entries: entries.map((record) => ({ volume: { ...describe(record), volumeContext: contextOf(record) } })),
        nextToken,
      };
    },
    async getCapacity({ volumeCapabilities, accessibleTopology }) {
      await pool.open();
      const isHere = accessibleTopology === undefined || isReachable(nodeName, [accessibleTopology]);
      const rooms =
        isHere && whyNot(volumeCapabilities) === undefined ? pool.configuredDisks.map((disk) => disk.room()) : [];
      const bytes = await Promise.all(rooms);
      return {
        availableCapacity: BigInt(bytes.reduce((sum, room) => sum + room, 0)),
        maximumVolumeSize: BigInt(Math.max(0, ...bytes)),
        minimumVolumeSize: BigInt(minVolumeBytes),
      };
    },
    async controllerExpandVolume({ volumeId, capacityRange }) {
      if (!capacityRange) throw new GrpcError(grpcStatus.invalidArgument, 'capacity_range is missing');
      const { capacityBytes } = await volumes.expand(required(volumeId, 'volume_id'), rangeOf(capacityRange));
      return { capacityBytes: BigInt(capacityBytes), nodeExpansionRequired: true };
    },
    async createSnapshot({ name, sourceVolumeId, parameters }) {
      required(name, 'name');
      required(sourceVolumeId, 'source_volume_id');
      refuseParameters(parameters);
      return { snapshot: describeSnapshot(await snapshots.create(name, sourceVolumeId)) };
    },
    async deleteSnapshot({ snapshotId }) {
      await snapshots.delete(required(snapshotId, 'snapshot_id'));
      return {};
    },
    async getSnapshot({ snapshotId }) {
      const found = await pool.snapshot(required(snapshotId, 'snapshot_id'));
      if (!found) throw new GrpcError(grpcStatus.notFound, `this node has no snapshot "${snapshotId}"`);
      return { snapshot: describeSnapshot(found.record) };
    },
    async listSnapshots({ maxEntries, startingToken, sourceVolumeId, snapshotId }) {
      await pool.open();
      const all = pool.disks
        .flatMap((disk) => [...disk.snapshots.records])
        .filter(({ id }) => snapshotId === '' || id === snapshotId)
        .filter(({ volumeId }) => sourceVolumeId === '' || volumeId === sourceVolumeId);
      const { entries, nextToken } = pageOf(all, maxEntries, startingToken);
      return { entries: entries.map((record) => ({ snapshot: describeSnapshot(record) })), nextToken };
    },
  };
}

function describeSnapshot(record: SnapshotRecord): MessageInitShape<typeof SnapshotSchema> {
  return {
    snapshotId: record.id,
    sourceVolumeId: record.volumeId,
    sizeBytes: BigInt(record.capacityBytes),
    creationTime: timestampFromMs(record.createdMs),
    readyToUse: true,
  };
}

function rangeOf(range: CapacityRange | undefined): SizeRange {
  return { required: Number(range?.requiredBytes ?? 0n), limit: Number(range?.limitBytes ?? 0n) };
}

function sourceOf(source: VolumeContentSource | undefined): ContentSource | undefined {
  if (!source) return undefined;
  const { type } = source;
  if (type.case === 'snapshot') return { kind: 'snapshot', id: required(type.value.snapshotId, 'snapshot_id') };
  if (type.case === 'volume') return { kind: 'volume', id: required(type.value.volumeId, 'volume_id') };
  throw new GrpcError(grpcStatus.invalidArgument, 'the volume_content_source is neither a snapshot nor a volume');
}

function sourceMessage({ kind, id }: ContentSource): MessageInitShape<typeof VolumeSchema>['contentSource'] {
  if (kind === 'snapshot') return { type: { case: 'snapshot', value: { snapshotId: id } } };
  return { type: { case: 'volume', value: { volumeId: id } } };
}

/**
 * The driver has no parameters of its own, so it rejects all of them to expose typos. Only the `csi.storage.k8s.io/`
 * metadata that provisioners add is allowed.
 */
function refuseParameters(parameters: Readonly<Record<string, string>>): void {
  const unknown = Object.keys(parameters).find((name) => !name.startsWith('csi.storage.k8s.io/'));
  if (unknown !== undefined)
    throw new GrpcError(grpcStatus.invalidArgument, `the local volume driver has no parameter "${unknown}"`);
}
