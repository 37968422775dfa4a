/** What the plugin asks about devices, and the answers from what was listed once. */
import type { DeviceClass, ResourceClaim, ResourceSlice } from '../../../api/generated/types/resource-v1.ts';
import type { SelectableNode } from '../../../api/meta/node-selector.ts';
import { keyOf } from '../../../client/object-cache.ts';
import { DevicePools, type NodeDevices, takenBy } from './pools.ts';

export interface DeviceView {
  /** False: the others know nothing yet. */
  readonly isKnown: boolean;
  /** `key`: namespace/name. With the devices and consumers that it is about to get. */
  claim(key: string): ResourceClaim | undefined;
  deviceClass(name: string): DeviceClass | undefined;
  on(node: SelectableNode): NodeDevices;
  isTaken(id: string): boolean;
}

export interface ListedDevices {
  readonly claims: readonly ResourceClaim[];
  readonly classes: readonly DeviceClass[];
  readonly slices: readonly ResourceSlice[];
}

/** To look at, not to decide on. */
export function listedDevices({ claims, classes, slices }: ListedDevices): DeviceView {
  const claimsByKey = new Map(claims.map((claim) => [keyOf(claim), claim]));
  const taken = new Set(claims.flatMap(({ status }) => takenBy(status?.allocation)));
  const pools = new DevicePools();
  for (const slice of slices) pools.add(slice);
  return {
    isKnown: true,
    claim: (key) => claimsByKey.get(key),
    deviceClass: (name) => classes.find(({ metadata }) => metadata?.name === name),
    on: (node) => pools.on(node),
    isTaken: (id) => taken.has(id),
  };
}
