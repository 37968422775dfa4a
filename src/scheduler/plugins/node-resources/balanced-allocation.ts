import { amountOf } from '../../cluster/amounts.ts';
import type { NodeColumns } from '../../cluster/node-table.ts';
import { definePlugin, maxScore, type Plugin } from '../../framework/plugin.ts';
import type { Amounts, NodeInfo } from '../../types.ts';
import type { DeviceView } from '../dynamic-resources/device-view.ts';
import { resourceUse, shareWith, type UseOf } from './resource-use.ts';

/** Prefers nodes whose resources would be about equally utilized. `names` defaults to cpu and memory. */
export function balancedAllocation(names?: readonly string[], devices?: DeviceView): Plugin {
  const useOf = resourceUse(devices);
  const asksFor = (requests: Amounts) =>
    names ? names.some((name) => amountOf(requests, name) > 0) : requests.cpu + requests.memory > 0;
  return definePlugin<undefined, NodeColumns>({
    name: 'NodeResourcesBalancedAllocation',
    // Skip pods without requests, which would all gather on the best-balanced node.
    preScore: ({ shape }, _nodes, { columns }) => (asksFor(shape.requests) ? columns : undefined),
    score: ({ shape: { requests } }, node, columns) =>
      maxScore * (1 - (names ? deviationOf(names, requests, node, useOf) : deviationOfTwo(requests, node, columns))),
  });
}

/** Returns the standard deviation of the resources' utilization, including the pod. */
function deviationOf(names: readonly string[], requests: Amounts, node: NodeInfo, useOf: UseOf): number {
  const shares = names
    .flatMap((name) => shareWith(name, amountOf(requests, name), node, useOf) ?? [])
    .map((share) => Math.min(1, share));
  if (shares.length < 2) return 0;
  const mean = shares.reduce((sum, share) => sum + share, 0) / shares.length;
  return Math.sqrt(shares.reduce((sum, share) => sum + (share - mean) ** 2, 0) / shares.length);
}

/** A fast path of {@link deviationOf} for cpu and memory, which reads the columns directly. */
function deviationOfTwo(requests: Amounts, { slot }: NodeInfo, columns: NodeColumns): number {
  const cpuCapacity = columns.cpuCapacity[slot]!;
  const memoryCapacity = columns.memoryCapacity[slot]!;
  if (cpuCapacity === 0 || memoryCapacity === 0) return 0;
  const cpu = Math.min(1, (columns.cpuRequested[slot]! + requests.cpu) / cpuCapacity);
  const memory = Math.min(1, (columns.memoryRequested[slot]! + requests.memory) / memoryCapacity);
  return Math.abs(cpu - memory) / 2;
}
