/**
 * Between ways whose losses are the same: which leaves the cluster most even?
 *
 * First comes the skew over zones of the pod's and the victims' workloads, since a zone fails as a whole. Their skew
 * over hosts and the balance of cpu and memory have no common unit: a way comes later only if another one is as good
 * in both and better in one. Among the rest the lot decides.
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

/** By how much each would grow. */
interface Effect {
  readonly zoneSkew: number;
  readonly hostSkew: number;
  readonly imbalance: number;
}

/** @returns what puts ways of equal loss in order, the best first. */
export function mostEvenFirst(pod: PodInfo, cluster: ClusterView): <W extends Way>(ways: readonly W[]) => readonly W[] {
  // A uid is random, and yet the same state leads to the same decision.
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

/** Few, of which one outdoes whatever any of them outdoes. */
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

/** Of the squares by which the node's shares in use differ from the means. */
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

/** In the order of `balanced`. */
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
