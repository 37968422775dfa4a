/** Decides from CSIStorageCapacity whether a driver can provision a volume for a node. Pure. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, CSIStorageCapacity } from '../../../api/generated/types/storage-v1.ts';
import { selectorMatches } from '../../../api/meta/label-selector.ts';
import { compareQuantities, parseQuantity, type Quantity, unitValue } from '../../../api/meta/quantity.ts';
import { claimSize } from '../../../api/volume-binding/facts.ts';
import { localDriver } from '../../../api/volume-binding/inventory.ts';
import type { NodeInfo } from '../../types.ts';

/** Returns the size of the largest volume that can be provisioned, or undefined if none can. */
function largestVolume({ capacity, maximumVolumeSize = capacity }: CSIStorageCapacity): Quantity | undefined {
  return maximumVolumeSize === undefined ? undefined : parseQuantity(String(maximumVolumeSize));
}

/**
 * Whether the driver has the capacity to provision the claim for this node. `known` holds the capacities of the claim's
 * class. A driver without `storageCapacity` is assumed to have enough. `beside` holds the pod's other claims for the
 * same driver. Their sizes are added only for the local driver, the only one known not to overcommit.
 */
export function hasRoom(
  claim: PersistentVolumeClaim,
  driver: CSIDriver | undefined,
  known: readonly CSIStorageCapacity[],
  { labels }: NodeInfo,
  beside: readonly PersistentVolumeClaim[] = [],
): boolean {
  if (driver?.spec.storageCapacity !== true) return true;
  return known.some((one) => {
    const largest = largestVolume(one);
    if (largest === undefined || !one.nodeTopology || !selectorMatches(one.nodeTopology, labels)) return false;
    if (compareQuantities(largest, claimSize(claim)) < 0) return false;
    if (beside.length === 0 || driver.metadata?.name !== localDriver || one.capacity === undefined) return true;
    const nanos = [claim, ...beside].reduce((sum, each) => sum + claimSize(each).nanos, 0n);
    return parseQuantity(String(one.capacity)).nanos >= nanos;
  });
}

/**
 * Returns the free bytes of the node's largest pool of the class, or undefined if the driver reports no capacity for
 * this node.
 */
export function freeBytes(
  driver: CSIDriver | undefined,
  known: readonly CSIStorageCapacity[],
  { labels }: NodeInfo,
): number | undefined {
  if (driver?.spec.storageCapacity !== true) return undefined;
  const sizes = known.flatMap(({ capacity, nodeTopology }) =>
    capacity !== undefined && nodeTopology && selectorMatches(nodeTopology, labels)
      ? unitValue(parseQuantity(String(capacity)))
      : [],
  );
  return sizes.length > 0 ? Math.max(...sizes) : undefined;
}

/** Whether the capacity has grown, so that a claim that did not fit before may fit now. */
export function isMore(now: CSIStorageCapacity, before: CSIStorageCapacity | undefined): boolean {
  const [larger, smaller] = [largestVolume(now), before && largestVolume(before)];
  if (larger === undefined) return false;
  const total = (one: CSIStorageCapacity | undefined) => parseQuantity(String(one?.capacity ?? 0));
  if (smaller === undefined || compareQuantities(larger, smaller) > 0) return true;
  return compareQuantities(total(now), total(before)) > 0;
}
