/** Scoring strategies of NodeResourcesFit, as in KubeSchedulerConfiguration. */
import { amountOf } from '../../cluster/amounts.ts';
import type { NodeColumns } from '../../cluster/node-table.ts';
import { maxScore, wholePoints } from '../../framework/plugin.ts';
import type { Amounts, NodeInfo, PodInfo } from '../../types.ts';
import { resourceUse, shareWith, type UseOf, usedByAll } from './resource-use.ts';

interface WeightedResource {
  readonly name: string;
  readonly weight?: number | undefined;
}

export interface ScoringStrategy {
  readonly type: 'LeastAllocated' | 'MostAllocated' | 'RequestedToCapacityRatio';
  /** Default: cpu and memory with equal weight. */
  readonly resources?: readonly WeightedResource[] | undefined;
  readonly requestedToCapacityRatio?: { readonly shape: readonly ShapePoint[] } | undefined;
}

/** A point of a scoring curve. `utilization` is in percent and ascends from point to point; `score` is from 0 to 10. */
export interface ShapePoint {
  readonly utilization: number;
  readonly score: number;
}

const defaultResources: readonly WeightedResource[] = [{ name: 'cpu' }, { name: 'memory' }];
const highestPoint = 10;

type Score = (pod: PodInfo, node: NodeInfo, columns: NodeColumns) => number;

export function strategyScore(strategy: ScoringStrategy, useOf: UseOf = resourceUse()): Score {
  const rate = rateOf(strategy);
  const resources = strategy.resources ?? defaultResources;
  return (pod, node, columns) => {
    let sum = 0;
    let weights = 0;
    for (const { name, weight = 1 } of resources) {
      const share = usedShare(pod, node, columns, name, useOf);
      if (share === undefined) continue;
      sum += weight * wholePoints(rate(share));
      weights += weight;
    }
    return weights > 0 ? sum / weights : 0;
  };
}

/** @deprecated Ignores DeviceClasses, and is kept only because an earlier release exported it. Use `shareWith`. */
export function isScored(name: string, requests: Amounts, node: NodeInfo): boolean {
  return amountOf(node.allocatable, name) > 0 && (usedByAll.has(name) || amountOf(requests, name) > 0);
}

/**
 * Returns the utilization including the pod. For cpu and memory it includes the scoring defaults for missing requests.
 */
function usedShare(
  { shape }: PodInfo,
  node: NodeInfo,
  columns: NodeColumns,
  name: string,
  useOf: UseOf,
): number | undefined {
  const { slot } = node;
  if (name === 'cpu') return (columns.cpuScored[slot]! + shape.scoredUse.cpu) / columns.cpuCapacity[slot]!;
  if (name === 'memory') return (columns.memoryScored[slot]! + shape.scoredUse.memory) / columns.memoryCapacity[slot]!;
  return shareWith(name, amountOf(shape.requests, name), node, useOf);
}

/** Returns the function that maps a resource's utilization to its score. */
function rateOf({ type, requestedToCapacityRatio }: ScoringStrategy): (share: number) => number {
  switch (type) {
    case 'LeastAllocated':
      return (share) => (share <= 1 ? maxScore * (1 - share) : 0);
    case 'MostAllocated':
      return (share) => (Number.isFinite(share) ? maxScore * Math.min(1, share) : 0);
    case 'RequestedToCapacityRatio': {
      const points = requestedToCapacityRatio?.shape ?? [];
      return (share) => shapeScore(points, share);
    }
  }
}

/** Maps a utilization from 0 to 1 to a score from 0 to 100. */
export function shapeScore(points: readonly ShapePoint[], share: number): number {
  return (maxScore / highestPoint) * onLine(points, Math.min(1, share) * 100);
}

function onLine(points: readonly ShapePoint[], utilization: number): number {
  const next = points.findIndex((point) => utilization <= point.utilization);
  if (next <= 0) return points.at(next)?.score ?? 0;
  const from = points[next - 1]!;
  const to = points[next]!;
  return (
    from.score + ((to.score - from.score) * (utilization - from.utilization)) / (to.utilization - from.utilization)
  );
}
