/** How many machines waiting pods need, by the scheduler's own rules. Pure, but that others have their turn in between. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Slices } from '../../lib/async/time-slices.ts';
import { podKey } from '../../scheduler/pod-info.ts';
import type { NodeGroup } from '../provider.ts';
import { Forecast, type Surroundings } from './forecast.ts';
import { joinedOf } from './machines.ts';
import { waitsForRoom } from './pods.ts';

/** Each adds machines to those of the round before, and the last ones hardly any. */
const maxRounds = 20;
/** Of hundreds of machines for pods of many sizes: some order leaves a few pods out that these did not. */
const spareShare = 0.01;
/** Primes: steps of so many pods lead past each of them once. */
const strides = [7_919, 104_729, 1_299_709];

/** A group, and what has become of its machines so far. */
export interface KnownGroup extends NodeGroup {
  /** Machines that were to join, and have not in time: nobody counts on them. */
  readonly lost?: number;
  /** Why it is not to grow now. */
  readonly problem?: string | undefined;
}

export interface GrowthPlan {
  /** By group, where it is to grow: to which size. */
  readonly sizes: ReadonlyMap<string, number>;
  /** Nodes that are there, and have room for pods that wait. */
  readonly needed: ReadonlySet<string>;
  /** Pods that get a place by that, each with its group. */
  readonly helped: ReadonlyMap<Pod, string>;
  /** Pods that no group helps, each with what its group says, or could not. */
  readonly refused: ReadonlyMap<Pod, string>;
}

/**
 * All that is missing, at once. Machines in the making count as being there, and so do nodes that have just joined or were to leave. A group is used while its machines take
 * pods, in the order in which they are given; groups whose machines take pods only after those of others (zones that are to be filled evenly) have another turn.
 *
 * One machine after the other is filled to the brim. The scheduler will see them all at once, and spread small pods where a large one would just have fitted: so it is
 * asked again with all machines there, for pods in different orders, until nobody is left out.
 */
export async function planGrowth(
  groups: readonly KnownGroup[],
  surroundings: Surroundings,
  slices: Slices,
): Promise<GrowthPlan> {
  const pods = surroundings.pods.filter(waitsForRoom);
  const sizes = new Map(groups.map((group) => [group.id, group.size]));
  let plan: GrowthPlan = { sizes: new Map(), needed: new Set(), helped: new Map(), refused: new Map() };
  if (pods.length === 0) return plan;
  const mixed = strides
    .filter((stride) => pods.length % stride !== 0)
    .map((stride) => pods.map((_, index) => pods[(index * stride) % pods.length]!));
  const orders = [pods, pods.toReversed(), ...mixed];
  let isTight = false;
  for (let round = 0, calm = 0; round < maxRounds && calm < orders.length; round++) {
    const before = [...sizes.values()].join();
    const forecast = await Forecast.of(groups, surroundings, slices);
    plan = await fill(forecast, groups, sizes, surroundings, orders[round % orders.length]!);
    const hasGrown = [...sizes.values()].join() !== before;
    if (round === 0 && !hasGrown) break;
    isTight ||= round > 0 && hasGrown;
    calm = hasGrown ? 0 : calm + 1;
  }
  if (!isTight) return plan;
  const withSpares = ([id, size]: [string, number]): [string, number] => {
    const group = groups.find((one) => one.id === id)!;
    return [id, Math.min(group.maxSize, size + Math.floor((size - group.size) * spareShare))];
  };
  return { ...plan, sizes: new Map([...plan.sizes].map(withSpares)) };
}

/** With groups of these sizes, which go up where that is not enough. */
async function fill(
  forecast: Forecast,
  groups: readonly KnownGroup[],
  sizes: Map<string, number>,
  { nodes }: Surroundings,
  pods: readonly Pod[],
): Promise<GrowthPlan> {
  const waiting = new Map(pods.map((pod) => [podKey(pod), pod]));
  const needed = new Set<string>();
  const helped = new Map<Pod, string>();
  const groupOf = new Map<string, string>();
  const add = (group: KnownGroup, number: number): string => {
    const name = forecast.add(group, number);
    if (number >= group.size) groupOf.set(name, group.id);
    return name;
  };
  const place = async (): Promise<number> => {
    const placed = await forecast.place();
    for (const { pod, nodeName } of placed) {
      needed.add(nodeName);
      const group = groupOf.get(nodeName);
      if (group !== undefined) helped.set(waiting.get(pod.key)!, group);
      waiting.delete(pod.key);
    }
    return placed.length;
  };

  for (const group of groups) {
    const there = joinedOf(group, nodes).length + (group.lost ?? 0);
    for (let number = there; number < sizes.get(group.id)!; number++) add(group, number);
  }
  forecast.wait(pods);
  // Of identical pods one goes ahead, and the others follow.
  while ((await place()) > 0);
  for (let hasGrown = true; hasGrown && waiting.size > 0; ) {
    hasGrown = false;
    for (const group of groups.filter(({ problem }) => problem === undefined)) {
      for (let size = sizes.get(group.id)!; size < group.maxSize && waiting.size > 0; size++) {
        const name = add(group, size);
        if ((await place()) === 0) {
          forecast.remove(name);
          break;
        }
        sizes.set(group.id, size + 1);
        hasGrown = true;
      }
    }
  }
  const grown = new Map(
    [...sizes].filter(([id, size]) => groups.some((group) => group.id === id && size > group.size)),
  );
  return { sizes: grown, needed, helped, refused: await explain(forecast, groups, sizes, [...waiting.values()]) };
}

/** What each group says of pods that are left. */
async function explain(
  forecast: Forecast,
  groups: readonly KnownGroup[],
  sizes: ReadonlyMap<string, number>,
  pods: readonly Pod[],
): Promise<ReadonlyMap<Pod, string>> {
  const answers = new Map<Pod, string[]>(pods.map((pod) => [pod, []]));
  for (const group of groups) {
    const refusals = await forecast.refusals(pods, group);
    const { id, maxSize, problem } = group;
    const otherwise = problem ?? (sizes.get(id)! >= maxSize ? `it has its ${maxSize} machines` : 'it would not help');
    for (const [pod, its] of answers) its.push(`${id}: ${refusals.get(pod) ?? otherwise}`);
  }
  return new Map([...answers].map(([pod, its]) => [pod, its.join('; ')]));
}
