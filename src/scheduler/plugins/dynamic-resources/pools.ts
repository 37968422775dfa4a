/** The devices that ResourceSlices offer, by the nodes that reach them. No I/O. */
import type { AllocationResult, Device, ResourceSlice } from '../../../api/generated/types/resource-v1.ts';
import { matchesAnyTerm, type SelectableNode } from '../../../api/meta/node-selector.ts';

export interface Offered {
  /** `driver/pool/device`. */
  readonly id: string;
  readonly device: Device;
  readonly slice: ResourceSlice['spec'];
}

export interface NodeDevices {
  /** Of pools that are sound, by driver, pool and slice. */
  readonly devices: readonly Offered[];
  /** The others. `updating`: not all slices of its newest generation are there. `invalid`: it has a name twice. */
  readonly unsound: readonly { readonly pool: string; readonly state: 'updating' | 'invalid' }[];
}

interface Pool {
  readonly state: 'sound' | 'updating' | 'invalid';
  /** Of its newest generation. */
  readonly slices: readonly { readonly spec: ResourceSlice['spec']; readonly devices: readonly Offered[] }[];
}

/** In place of a node's name: slices of several nodes. */
const shared = '';

const poolOf = ({ spec }: ResourceSlice) => `${spec.driver}/${spec.pool.name}`;
const nameOf = ({ metadata }: ResourceSlice) => metadata?.name ?? '';

export class DevicePools {
  /** By pool, then by name. */
  readonly #slices = new Map<string, Map<string, ResourceSlice>>();
  /** By node, then by name. */
  readonly #ofNodes = new Map<string, Map<string, ResourceSlice>>();
  /** Those that were read since they last changed. */
  readonly #pools = new Map<string, Pool>();

  add(slice: ResourceSlice): void {
    this.#pools.delete(poolOf(slice));
    for (const [index, key] of this.#placesOf(slice))
      index.set(key, (index.get(key) ?? new Map()).set(nameOf(slice), slice));
  }

  delete(slice: ResourceSlice): void {
    this.#pools.delete(poolOf(slice));
    for (const [index, key] of this.#placesOf(slice)) {
      index.get(key)?.delete(nameOf(slice));
      if (index.get(key)?.size === 0) index.delete(key);
    }
  }

  on(node: SelectableNode): NodeDevices {
    const near = [node.name, shared].flatMap((key) => [...(this.#ofNodes.get(key)?.values() ?? [])]);
    const devices: Offered[] = [];
    const unsound: NodeDevices['unsound'][number][] = [];
    for (const pool of [...new Set(near.map(poolOf))].sort()) {
      const { state, slices } = this.#pool(pool);
      const reached = slices.filter(({ spec }) => reaches(node, spec));
      if (state === 'sound') for (const slice of reached) devices.push(...slice.devices);
      else if (reached.length > 0) unsound.push({ pool, state });
    }
    return { devices, unsound };
  }

  #placesOf(slice: ResourceSlice) {
    return [
      [this.#slices, poolOf(slice)],
      [this.#ofNodes, slice.spec.nodeName || shared],
    ] as const;
  }

  #pool(id: string): Pool {
    const pool = this.#pools.get(id) ?? readPool(id, [...this.#slices.get(id)!.values()]);
    this.#pools.set(id, pool);
    return pool;
  }
}

function readPool(id: string, all: readonly ResourceSlice[]): Pool {
  const generation = all.reduce((newest, { spec }) => Math.max(newest, spec.pool.generation ?? 0), 0);
  const current = all
    .filter(({ spec }) => (spec.pool.generation ?? 0) === generation)
    .sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const slices = current.map(({ spec }) => ({
    spec,
    devices: (spec.devices ?? [])
      .filter(isPlain)
      .map((device) => ({ id: `${id}/${device.name}`, device, slice: spec })),
  }));
  if (current.length !== current[0]!.spec.pool.resourceSliceCount) return { state: 'updating', slices };
  const names = current.flatMap(({ spec }) => (spec.devices ?? []).map(({ name }) => name));
  return { state: new Set(names).size === names.length ? 'sound' : 'invalid', slices };
}

/** Parts of a device, and devices that have to be attached first, are alpha in Kubernetes 1.35: nobody gets them. */
function isPlain({ consumesCounters, bindingConditions }: Device): boolean {
  return !consumesCounters?.length && !bindingConditions?.length;
}

function reaches(node: SelectableNode, { nodeName, allNodes, nodeSelector }: ResourceSlice['spec']): boolean {
  if (nodeName) return nodeName === node.name;
  return allNodes === true || matchesAnyTerm(nodeSelector?.nodeSelectorTerms ?? [], node);
}

/** Ids of those that nobody else can have. Who only administers a device leaves it to others. */
export function takenBy(allocation: AllocationResult | undefined): string[] {
  const results = allocation?.devices?.results ?? [];
  return results.flatMap(({ driver, pool, device, adminAccess }) => (adminAccess ? [] : `${driver}/${pool}/${device}`));
}
