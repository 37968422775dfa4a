/** Runs the device allocator for one node. */
import type {
  AllocationResult,
  DeviceClass,
  DeviceTaintRule,
  ResourceClaim,
  ResourceSlice,
} from '../../api/generated/types/resource-v1.ts';
import { TaintRules } from '../../api/meta/device-taints.ts';
import type { SelectableNode } from '../../api/meta/node-selector.ts';
import { allocate } from '../plugins/dynamic-resources/allocate.ts';
import { Effort } from '../plugins/dynamic-resources/effort.ts';
import { DevicePools } from '../plugins/dynamic-resources/pools.ts';
import { Selectors } from '../plugins/dynamic-resources/selectors.ts';
import { DeviceUsage } from '../plugins/dynamic-resources/usage.ts';
import { gpuClass } from './devices.ts';

export interface DeviceWorld {
  readonly slices: readonly ResourceSlice[];
  /** The allocations of other claims. */
  readonly allocated?: readonly AllocationResult[];
  readonly rules?: readonly DeviceTaintRule[];
  readonly deviceClass?: DeviceClass;
}

const selectors = new Selectors();

export function allocateOn(node: SelectableNode, claims: readonly ResourceClaim[], world: DeviceWorld) {
  const pools = new DevicePools();
  for (const slice of world.slices) pools.add(slice);
  const usage = new DeviceUsage();
  for (const allocation of world.allocated ?? []) usage.count(allocation, 1);
  const stock = {
    ...pools.on(node),
    deviceClass: () => world.deviceClass ?? gpuClass,
    isTaken: (id: string) => usage.isTaken(id),
    shared: usage,
    rules: new TaintRules(world.rules),
    selectors,
  };
  return allocate(claims, stock, new Effort())?.allocations;
}
