/** Reads and writes the expansion progress in a claim's status (Kubernetes, "RecoverVolumeExpansionFailure"). Pure. */
import type { PersistentVolumeClaim, PersistentVolumeClaimCondition } from '../generated/types/core-v1.ts';
import { compareQuantities, formatQuantity, parseQuantity, type Quantity } from '../meta/quantity.ts';
import { claimSize } from './facts.ts';

type Status = NonNullable<PersistentVolumeClaim['status']>;

export type GrowthState =
  | 'ControllerResizeInProgress'
  | 'ControllerResizeInfeasible'
  | 'NodeResizePending'
  | 'NodeResizeInProgress'
  | 'NodeResizeInfeasible';

const ownConditions: ReadonlySet<string> = new Set([
  'Resizing',
  'FileSystemResizePending',
  'ControllerResizeError',
  'NodeResizeError',
]);

/** Whether a bound claim requests more than its current capacity. */
export function isToGrow(claim: PersistentVolumeClaim): boolean {
  const { phase, capacity } = claim.status ?? {};
  if (phase !== 'Bound' || capacity?.storage === undefined) return false;
  return compareQuantities(claimSize(claim), parseQuantity(String(capacity.storage))) > 0;
}

export function growthState({ status }: PersistentVolumeClaim): GrowthState | undefined {
  return status?.allocatedResourceStatuses?.storage as GrowthState | undefined;
}

/** Whether the node still has to expand the file system or device. */
export function isNodeToGrow(claim: PersistentVolumeClaim): boolean {
  const state = growthState(claim);
  return state === 'NodeResizePending' || state === 'NodeResizeInProgress';
}

export function growing(
  status: Status | undefined,
  size: Quantity,
  state: GrowthState,
  condition: Pick<PersistentVolumeClaimCondition, 'type' | 'message'>,
  nowMs: number,
): Status {
  const lastTransitionTime = new Date(nowMs).toISOString();
  return {
    ...status,
    allocatedResources: { ...status?.allocatedResources, storage: formatQuantity(size) },
    allocatedResourceStatuses: { ...status?.allocatedResourceStatuses, storage: state },
    conditions: [...others(status), { ...condition, status: 'True', lastTransitionTime }],
  };
}

export function grown(status: Status | undefined, size: Quantity): Status {
  const { storage: _, ...statuses } = status?.allocatedResourceStatuses ?? {};
  const { allocatedResourceStatuses: __, conditions: ___, ...rest } = status ?? {};
  const conditions = others(status);
  const storage = formatQuantity(size);
  return {
    ...rest,
    capacity: { ...status?.capacity, storage },
    allocatedResources: { ...status?.allocatedResources, storage },
    ...(Object.keys(statuses).length > 0 && { allocatedResourceStatuses: statuses }),
    ...(conditions.length > 0 && { conditions }),
  };
}

function others(status: Status | undefined): PersistentVolumeClaimCondition[] {
  return (status?.conditions ?? []).filter(({ type }) => !ownConditions.has(type));
}
