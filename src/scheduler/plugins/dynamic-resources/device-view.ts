/** What the plugin asks about devices, and the answers from what was listed once. */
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
  /** False: the others know nothing yet. */
  readonly isKnown: boolean;
  /** `key`: namespace/name. With the devices and consumers that it is about to get. */
  claim(key: string): ResourceClaim | undefined;
  deviceClass(name: string): DeviceClass | undefined;
  on(node: SelectableNode): NodeDevices;
  /** The name of the class that provides an extended resource. */
  classOf(resource: string): string | undefined;
  readonly usage: UsageView;
  readonly rules: TaintRules;
}

/** The class that provides the resource on this node. What a node has as allocatable is a device plugin's. */
export function providingClass(resource: string, node: NodeInfo, view: DeviceView | undefined): string | undefined {
  return node.allocatable.others.has(resource) ? undefined : view?.classOf(resource);
}

/** The pod requests an extended resource that a class provides. */
export function usesDeviceClass({ extendedRequests }: PodShape, view: DeviceView): boolean {
  return extendedRequests.length > 0 && extendedRequests.some(({ resource }) => view.classOf(resource) !== undefined);
}

export interface ListedDevices {
  readonly claims: readonly ResourceClaim[];
  readonly classes: readonly DeviceClass[];
  readonly slices: readonly ResourceSlice[];
  readonly rules?: readonly DeviceTaintRule[] | undefined;
}

/** To look at, not to decide on. */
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
    rules: new TaintRules(rules),
  };
}
