/**
 * Computes how many machines the pending pods need, using the scheduler's rules. Pure, except that it yields to the
 * event loop.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Slices } from '../../lib/async/time-slices.ts';
import { podKey } from '../../scheduler/pod-info.ts';
import type { NodeGroup } from '../provider.ts';
import { Forecast, type Surroundings } from './forecast.ts';
import { joinedOf } from './machines.ts';
import { waitsForRoom } from './pods.ts';

/**
 * The maximum number of planning rounds. Each round adds the machines that the previous result lacks, and late rounds
 * add almost none.
 */
const maxRounds = 20;
/**
 * The fraction of the planned new machines to add as a margin if a different pod order needed more machines than the
 * first. An untested order may need more still.
 */
const spareShare = 0.01;
/**
 * Prime strides for shuffling the pods. A stride visits each pod exactly once, unless it divides the number of pods.
 */
const strides = [7_919, 104_729, 1_299_709];

/** A node group together with its recent failures. */
export interface KnownGroup extends NodeGroup {
  /** The number of machines that did not join in time. The plan does not rely on them. */
  readonly lost?: number;
  /** The reason why the group must not grow at the moment. */
  readonly problem?: string | undefined;
}

export interface GrowthPlan {
  /** The new size of each group that must grow. */
  readonly sizes: ReadonlyMap<string, number>;
  /**
   * The names of the nodes on which the plan places pending pods, including the made-up names of machines that have not
   * joined yet.
   */
  readonly needed: ReadonlySet<string>;
  /** The pods that fit on the new machines, each with the group that grows for it. */
  readonly helped: ReadonlyMap<Pod, string>;
  /** The pods that the plan cannot place, each with the reason why each group cannot take it. */
  readonly refused: ReadonlyMap<Pod, string>;
}

/**
 * Plans all missing machines in one step. Machines that are being created, nodes that have just joined and nodes that
 * are being drained count as available. Groups are tried in the given order, each for as long as its new machines take
 * pods. The groups are then tried again, because topology spread can make one group useful only after another has
 * grown.
 * The first round packs one machine after another. The real scheduler sees all machines at once, and may spread small
 * pods over space that a large pod needs. Later rounds therefore schedule the pods in different orders with all
 * machines present, until no order needs more machines or `maxRounds` is reached.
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

/** Places the pods on groups of the given `sizes`, and increases `sizes` where capacity is missing. */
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
  // Repeat, because the scheduler tries one of several identical pods first and queues the rest after it is placed.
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

/** Returns, for each unplaced pod, the reason why each group cannot take it. */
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
    const otherwise =
      problem ??
      (sizes.get(id)! >= maxSize
        ? `it is at its maximum of ${maxSize} machines`
        : 'a new machine would not make the pod schedulable');
    for (const [pod, its] of answers) its.push(`${id}: ${refusals.get(pod) ?? otherwise}`);
  }
  return new Map([...answers].map(([pod, its]) => [pod, its.join('; ')]));
}
