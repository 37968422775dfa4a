/** Indexes the devices of ResourceSlices by the nodes that can reach them. No I/O. */
import type { AllocationResult, Device, ResourceSlice } from '../../../api/generated/types/resource-v1.ts';
import { matchesAnyTerm, type SelectableNode } from '../../../api/meta/node-selector.ts';
import { quantityOf } from './capacity.ts';

/** One counter of a pool's `sharedCounters`. Amounts are in nano-units. */
export interface SharedCounter {
  readonly total: bigint;
  /** All devices of the pool that consume this counter, on any node. */
  readonly consumers: { readonly id: string; readonly amount: bigint }[];
}

export interface Offered {
  /** The device's ID: `driver/pool/device`. */
  readonly id: string;
  readonly device: Device;
  readonly slice: ResourceSlice['spec'];
  readonly counters: readonly { readonly counter: SharedCounter; readonly amount: bigint }[];
}

export interface NodeDevices {
  readonly nodeName: string;
  /**
   * The devices of valid, complete pools, ordered by driver, pool and slice. Devices with binding conditions come last,
   * because others are ready sooner.
   */
  readonly devices: readonly Offered[];
  /**
   * The unusable pools that the node can reach. `updating`: the number of slices of the newest generation differs from
   * `resourceSliceCount`. `invalid`: a name is duplicated or a counter is missing.
   */
  readonly unsound: readonly { readonly pool: string; readonly state: 'updating' | 'invalid' }[];
}

interface Pool {
  readonly state: 'sound' | 'updating' | 'invalid';
  /** The slices of the newest generation. */
  readonly slices: readonly { readonly spec: ResourceSlice['spec']; readonly devices: readonly Offered[] }[];
}

/** The key for slices that do not belong to a single node. */
const shared = '';

const poolOf = ({ spec }: ResourceSlice) => `${spec.driver}/${spec.pool.name}`;
const nameOf = ({ metadata }: ResourceSlice) => metadata?.name ?? '';

export class DevicePools {
  /** The slices by pool, then by slice name. */
  readonly #slices = new Map<string, Map<string, ResourceSlice>>();
  /** The slices by node, then by slice name. */
  readonly #ofNodes = new Map<string, Map<string, ResourceSlice>>();
  /** The parsed pools, cached until one of their slices changes. */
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
      const reached = slices.flatMap(({ spec, devices: all }) => {
        if (!spec.perDeviceNodeSelection) return reaches(node, spec) ? [all] : [];
        const own = all.filter(({ device }) => reaches(node, device));
        return own.length > 0 ? [own] : [];
      });
      if (state === 'sound') for (const some of reached) devices.push(...some);
      else if (reached.length > 0) unsound.push({ pool, state });
    }
    const waits = ({ device }: Offered) => (device.bindingConditions?.length ? 1 : 0);
    return { nodeName: node.name, devices: devices.sort((a, b) => waits(a) - waits(b)), unsound };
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
  const sets = current.flatMap(({ spec }) => spec.sharedCounters ?? []);
  const counters = new Map(
    sets.flatMap((set) =>
      Object.entries(set.counters ?? {}).map(([name, { value }]): [string, SharedCounter] => [
        `${set.name}/${name}`,
        { total: quantityOf(value).nanos, consumers: [] },
      ]),
    ),
  );
  let lacksCounter = false;
  const offer = (device: Device, slice: ResourceSlice['spec']): Offered => {
    const deviceId = `${id}/${device.name}`;
    const consumed = (device.consumesCounters ?? []).flatMap(({ counterSet, counters: amounts }) =>
      Object.entries(amounts ?? {}).flatMap(([name, { value }]) => {
        const [counter, amount] = [counters.get(`${counterSet}/${name}`), quantityOf(value).nanos];
        lacksCounter ||= !counter;
        if (!counter || amount <= 0n) return [];
        counter.consumers.push({ id: deviceId, amount });
        return [{ counter, amount }];
      }),
    );
    return { id: deviceId, device, slice, counters: consumed };
  };
  const slices = current.map(({ spec }) => ({ spec, devices: (spec.devices ?? []).map((one) => offer(one, spec)) }));
  if (current.length !== current[0]!.spec.pool.resourceSliceCount) return { state: 'updating', slices };
  const isSound =
    !lacksCounter && hasUniqueNames(sets) && hasUniqueNames(current.flatMap(({ spec }) => spec.devices ?? []));
  return { state: isSound ? 'sound' : 'invalid', slices };
}

function hasUniqueNames(items: readonly { readonly name: string }[]): boolean {
  return new Set(items.map(({ name }) => name)).size === items.length;
}

type Place = Pick<Device, 'nodeName' | 'allNodes' | 'nodeSelector'>;

/** Returns the object that holds the device's node selection: the device or its slice. */
export const placeOf = ({ slice, device }: Offered): Place => (slice.perDeviceNodeSelection ? device : slice);

function reaches(node: SelectableNode, { nodeName, allNodes, nodeSelector }: Place): boolean {
  if (nodeName) return nodeName === node.name;
  return allNodes === true || matchesAnyTerm(nodeSelector?.nodeSelectorTerms ?? [], node);
}

/** @deprecated Ignores shares, and is kept only because an earlier release exported it. Use `DeviceUsage`. */
export function takenBy(allocation: AllocationResult | undefined): string[] {
  const results = allocation?.devices?.results ?? [];
  return results.flatMap(({ driver, pool, device, adminAccess }) => (adminAccess ? [] : `${driver}/${pool}/${device}`));
}
