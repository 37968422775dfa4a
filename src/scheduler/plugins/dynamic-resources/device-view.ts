/** The plugin's read-only view of devices, and an implementation over static lists. */
import type {
  DeviceClass,
  DeviceTaintRule,
  ResourceClaim,
  ResourceSlice,
} from '../../../api/generated/types/resource-v1.ts';
import { classesByResource } from '../../../api/meta/class-resources.ts';
import { TaintRules } from '../../../api/meta/device-taints.ts';
import type { SelectableNode } from '../../../api/meta/node-selector.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { NodeInfo, PodShape } from '../../types.ts';
import { DevicePools, type NodeDevices } from './pools.ts';
import { DeviceUsage, type UsageView } from './usage.ts';

export interface DeviceView {
  /** False until the data is loaded. Until then, the other members may be empty or incomplete. */
  readonly isKnown: boolean;
  /** `key` is namespace/name. The claim includes assumed allocations and consumers that are not stored yet. */
  claim(key: string): ResourceClaim | undefined;
  deviceClass(name: string): DeviceClass | undefined;
  on(node: SelectableNode): NodeDevices;
  /** The name of the class that provides an extended resource. */
  classOf(resource: string): string | undefined;
  readonly usage: UsageView;
  readonly rules: TaintRules;
  /** @deprecated Use `usage`. */
  isTaken(id: string): boolean;
}

/**
 * Returns the class that provides the resource on this node. A resource in the node's allocatable belongs to a device
 * plugin instead.
 */
export function providingClass(resource: string, node: NodeInfo, view: DeviceView | undefined): string | undefined {
  return node.allocatable.others.has(resource) ? undefined : view?.classOf(resource);
}

/** Whether the pod requests an extended resource that a DeviceClass provides. */
export function usesDeviceClass({ extendedRequests }: PodShape, view: DeviceView): boolean {
  return extendedRequests.length > 0 && extendedRequests.some(({ resource }) => view.classOf(resource) !== undefined);
}

export interface ListedDevices {
  readonly claims: readonly ResourceClaim[];
  readonly classes: readonly DeviceClass[];
  readonly slices: readonly ResourceSlice[];
  readonly rules?: readonly DeviceTaintRule[] | undefined;
}

/**
 * A view of fixed lists, used to explain scheduling decisions. It does not record new allocations, so it cannot be used
 * for scheduling.
 */
export function listedDevices({ claims, classes, slices, rules }: ListedDevices): DeviceView {
  const claimsByKey = new Map(claims.map((claim) => [keyOf(claim), claim]));
  const byResource = classesByResource(classes);
  const usage = new DeviceUsage();
  for (const { status } of claims) usage.count(status?.allocation, 1);
  const pools = new DevicePools();
  for (const slice of slices) pools.add(slice);
  return {
    isKnown: true,
    claim: (key) => claimsByKey.get(key),
    deviceClass: (name) => classes.find(({ metadata }) => metadata?.name === name),
    on: (node) => pools.on(node),
    classOf: (resource) => byResource.get(resource),
    usage,
    isTaken: (id) => usage.isUsed(id),
    rules: new TaintRules(rules),
  };
}
