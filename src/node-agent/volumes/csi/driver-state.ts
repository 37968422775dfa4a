/** Queries a CSI driver for a volume's usage and health, with whichever calls its CSI version supports. */
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  VolumeHealthErrorType as Health,
  Node,
  type NodeGetVolumeStatsResponse,
  NodeGetVolumeStatsResponseSchema,
  VolumeUsage_Unit as Unit,
} from '../../../gen/csi/v1/csi_pb.ts';
import { NodeGetVolumeStatsConditionSchema } from '../../../gen/csi/v1/volume_condition_pb.ts';
import type { VolumeState, VolumeUsage } from '../volume-state.ts';
import { type Driver, NodeCapability } from './driver.ts';

const ANSWER_WITHIN_MS = 10_000;
/** A capability of earlier CSI versions, in which the volume stats include the volume's condition. */
const VOLUME_CONDITION = 4 as NodeCapability;

const kinds: Readonly<Record<number, string>> = {
  [Health.DEGRADED]: 'the volume is degraded',
  [Health.INACCESSIBLE]: 'the volume is inaccessible',
  [Health.DATA_LOSS]: 'the volume has lost data',
};

export interface VolumeOnNode {
  readonly id: string;
  /** Both paths are as the driver sees them. */
  readonly path: string;
  readonly stagingPath: string;
}

export function tellsHealth({ capabilities }: Pick<Driver, 'capabilities'>): boolean {
  return capabilities.has(NodeCapability.GET_VOLUME_HEALTH) || capabilities.has(VOLUME_CONDITION);
}

/** @throws RpcError from the driver */
export async function askState(driver: Driver, { id, path, stagingPath }: VolumeOnNode): Promise<VolumeState> {
  const { capabilities } = driver;
  const stats = capabilities.has(NodeCapability.GET_VOLUME_STATS)
    ? await driver.call(
        Node.method.nodeGetVolumeStats,
        { volumeId: id, volumePath: path, stagingTargetPath: stagingPath },
        ANSWER_WITHIN_MS,
      )
    : undefined;
  const usage = stats && usageOf(stats);
  if (!capabilities.has(NodeCapability.GET_VOLUME_HEALTH)) {
    const condition = stats && capabilities.has(VOLUME_CONDITION) ? conditionOf(stats) : undefined;
    return { usage, problem: condition && (condition.abnormal ? condition.message || 'the volume is unhealthy' : '') };
  }
  const { volumeHealth } = await driver.call(
    Node.method.nodeGetVolumeHealth,
    { volumeId: id, volumePublishPath: path, stagingTargetPath: stagingPath },
    ANSWER_WITHIN_MS,
  );
  const problems = (volumeHealth?.healthStatuses ?? []).map(
    ({ status, reason, message }) => message || reason || kinds[status] || 'the volume is unhealthy',
  );
  return { usage, problem: problems.join('; ') };
}

/** Returns undefined if the driver reports no usage in bytes. */
function usageOf({ usage }: NodeGetVolumeStatsResponse): VolumeUsage | undefined {
  const bytes = usage.find(({ unit }) => unit === Unit.BYTES);
  const inodes = usage.find(({ unit }) => unit === Unit.INODES);
  if (!bytes) return undefined;
  return {
    capacityBytes: Number(bytes.total),
    availableBytes: Number(bytes.available),
    usedBytes: Number(bytes.used),
    inodes: Number(inodes?.total ?? 0),
    inodesFree: Number(inodes?.available ?? 0),
    inodesUsed: Number(inodes?.used ?? 0),
  };
}

/**
 * Returns the volume condition. The current message schema lacks that field but preserves it as unknown, so it is
 * decoded with the older schema.
 */
function conditionOf(stats: NodeGetVolumeStatsResponse) {
  const bytes = toBinary(NodeGetVolumeStatsResponseSchema, stats);
  return fromBinary(NodeGetVolumeStatsConditionSchema, bytes).volumeCondition;
}
