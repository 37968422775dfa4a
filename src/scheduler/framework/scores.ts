/** Scores of the nodes that fit: the weighted sum over all plugins. */
import type { ClusterView } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo } from '../types.ts';
import type { Framework } from './framework.ts';
import { wholePoints } from './plugin.ts';

export interface Scores {
  /** The total score of each node, in the order of the nodes, like the arrays in `byPlugin`. */
  readonly totals: Float64Array;
  /** The weighted scores by plugin name. Plugins whose PreScore skipped the pod are omitted. */
  readonly byPlugin: ReadonlyMap<string, Float64Array>;
}

export function scoreNodes(
  framework: Framework,
  pod: PodInfo,
  nodes: readonly NodeInfo[],
  cluster: ClusterView,
): Scores {
  const totals = new Float64Array(nodes.length);
  const byPlugin = new Map<string, Float64Array>();
  for (const { plugin, weight } of framework.scorers) {
    const state = plugin.preScore?.(pod, nodes, cluster);
    if (plugin.preScore && state === undefined) continue;
    const scores = new Float64Array(nodes.length);
    for (let i = 0; i < nodes.length; i++) scores[i] = plugin.score(pod, nodes[i]!, state);
    plugin.normalize?.(scores);
    for (let i = 0; i < nodes.length; i++) {
      scores[i] = weight * wholePoints(scores[i]!);
      totals[i]! += scores[i]!;
    }
    byPlugin.set(plugin.name, scores);
  }
  return { totals, byPlugin };
}
