/**
 * Breaks ties between preemption candidates of equal cost, in favor of the most even cluster.
 *
 * The zone skew of the pod's and the victims' workloads comes first, because a zone fails as a whole. Host skew and the
 * balance of CPU and memory have no common unit, so a candidate ranks lower only if another is as good in both and
 * better in one. Remaining ties are broken at random.
 */
import { crc32 } from 'node:zlib';
import { Prng } from '../../../lib/prng.ts';
import type { ClusterView } from '../../cluster/cluster.ts';
import { podsOfOwner } from '../../cluster/matcher.ts';
import type { Way } from '../../framework/plugin.ts';
import type { PodInfo } from '../../types.ts';

const zoneLabel = 'topology.kubernetes.io/zone';
const hostLabel = 'kubernetes.io/hostname';
const balanced = ['cpu', 'memory'] as const;

/** The amount by which a candidate would increase each measure. */
interface Effect {
  readonly zoneSkew: number;
  readonly hostSkew: number;
  readonly imbalance: number;
}

/** Returns a function that sorts candidates of equal cost, best first. */
export function mostEvenFirst(pod: PodInfo, cluster: ClusterView): <W extends Way>(ways: readonly W[]) => readonly W[] {
  // Seeding with the UID varies the choice between pods, but keeps it deterministic for a given state.
  const lots = new Prng(crc32(pod.uid));
  let meanShares: readonly number[] | undefined;
  const effectOf = (way: Way): Effect => {
    meanShares ??= meanSharesOf(cluster);
    const { zoneSkew, hostSkew } = skewsOf(pod, way, cluster);
    return { zoneSkew, hostSkew, imbalance: imbalanceOf(pod, way, meanShares) };
  };
  return (ways) => {
    if (ways.length < 2) return ways;
    const effects = ways.map(effectOf);
    const leading = leadingOf(effects);
    return effects
      .map((effect, index) => ({
        way: ways[index]!,
        zoneSkew: effect.zoneSkew,
        isOutdone: leading.some((other) => outdoes(other, effect)),
        lot: lots.uint32(),
      }))
      .sort((a, b) => a.zoneSkew - b.zoneSkew || Number(a.isOutdone) - Number(b.isOutdone) || a.lot - b.lot)
      .map(({ way }) => way);
  };
}

/** Returns a small subset such that any dominated effect is dominated by one of its members. */
function leadingOf(effects: readonly Effect[]): Effect[] {
  const leading: Effect[] = [];
  for (const effect of effects) if (!leading.some((other) => isAsGood(other, effect))) leading.push(effect);
  return leading;
}

const isAsGood = (a: Effect, b: Effect) =>
  a.zoneSkew === b.zoneSkew && a.hostSkew <= b.hostSkew && a.imbalance <= b.imbalance;

function outdoes(a: Effect, b: Effect): boolean {
  return isAsGood(a, b) && (a.hostSkew < b.hostSkew || a.imbalance < b.imbalance);
}

function skewsOf(pod: PodInfo, { node, victims }: Way, cluster: ClusterView): Omit<Effect, 'imbalance'> {
  const changes = new Map([[pod.shape.ownerUid, 1]]);
  for (const { shape } of victims) changes.set(shape.ownerUid, (changes.get(shape.ownerUid) ?? 0) - 1);
  let zoneSkew = 0;
  let hostSkew = 0;
  for (const [ownerUid, change] of changes) {
    if (ownerUid === undefined) continue;
    const count = cluster.count(podsOfOwner(ownerUid));
    zoneSkew += count.within(cluster.topology(zoneLabel)).growthOfSkew(node, change);
    hostSkew += count.within(cluster.topology(hostLabel)).growthOfSkew(node, change);
  }
  return { zoneSkew, hostSkew };
}

/** Returns the change in the sum of squared differences between the node's utilization and the cluster's mean. */
function imbalanceOf(pod: PodInfo, { node, victims }: Way, meanShares: readonly number[]): number {
  return balanced.reduce((sum, resource, index) => {
    const now = node.requested[resource];
    const then = victims.reduce(
      (left, { shape }) => left - shape.requests[resource],
      now + pod.shape.requests[resource],
    );
    const square = (requested: number) => (share(requested, node.allocatable[resource]) - meanShares[index]!) ** 2;
    return sum + square(then) - square(now);
  }, 0);
}

/** Returns the mean utilization of each resource in `balanced`. */
function meanSharesOf({ slots, columns }: ClusterView): number[] {
  const { cpuRequested, cpuCapacity, memoryRequested, memoryCapacity } = columns;
  let cpu = 0;
  let memory = 0;
  for (const slot of slots) {
    cpu += share(cpuRequested[slot]!, cpuCapacity[slot]!);
    memory += share(memoryRequested[slot]!, memoryCapacity[slot]!);
  }
  return [cpu / slots.length, memory / slots.length];
}

const share = (requested: number, allocatable: number) => (allocatable > 0 ? requested / allocatable : 0);
