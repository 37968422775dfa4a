/** Picks a node for one pod. Pure. */
import {
  leastAllocated,
  nodeAffinity,
  nodeAffinityPreference,
  nodePorts,
  nodeResourcesFit,
  nodeUnschedulable,
  spreadByOwner,
  taintPreference,
  taintToleration,
} from './node-plugins.ts';
import { withinPodAffinity, withinSkew } from './topology.ts';
import type { FilterPlugin, FlatNode, FlatPod, ScorePlugin } from './types.ts';

const filters: readonly FilterPlugin[] = [
  nodeUnschedulable,
  taintToleration,
  nodeAffinity,
  nodePorts,
  nodeResourcesFit,
];
const scorers: readonly ScorePlugin[] = [leastAllocated, spreadByOwner, nodeAffinityPreference, taintPreference];

export type Placement = { readonly nodeName: string } | { readonly nodeName: undefined; readonly message: string };

/** `tieBreaker` selects among nodes with equal scores. */
export function place(pod: FlatPod, nodes: readonly FlatNode[], tieBreaker: number): Placement {
  const reasons = new Map<string, number>();
  const refuse = (reason: string, count = 1) => reasons.set(reason, (reasons.get(reason) ?? 0) + count);
  const passing: FlatNode[] = [];
  for (const node of nodes) {
    const reason = firstRefusal(pod, node);
    if (reason === undefined) passing.push(node);
    else refuse(reason);
  }
  const spread = withinSkew(pod, passing, nodes);
  if (spread.length < passing.length) {
    refuse("node(s) didn't match pod topology spread constraints", passing.length - spread.length);
  }
  const feasible = withinPodAffinity(pod, spread, nodes);
  if (feasible.length < spread.length) {
    refuse("node(s) didn't satisfy pod affinity/anti-affinity rules", spread.length - feasible.length);
  }
  if (feasible.length === 0) return { nodeName: undefined, message: refusalMessage(nodes.length, reasons) };
  return { nodeName: best(pod, feasible, tieBreaker).name };
}

function firstRefusal(pod: FlatPod, node: FlatNode): string | undefined {
  for (const plugin of filters) {
    const reason = plugin.filter(pod, node);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function best(pod: FlatPod, nodes: readonly FlatNode[], tieBreaker: number): FlatNode {
  const totals = new Array<number>(nodes.length).fill(0);
  for (const plugin of scorers) {
    const scores = plugin.score(pod, nodes);
    for (let i = 0; i < nodes.length; i++) totals[i]! += scores[i]! * plugin.weight;
  }
  const highest = Math.max(...totals);
  const winners = nodes.filter((_, i) => totals[i] === highest).sort((a, b) => (a.name < b.name ? -1 : 1));
  return winners[tieBreaker % winners.length]!;
}

function refusalMessage(nodeCount: number, reasons: ReadonlyMap<string, number>): string {
  if (nodeCount === 0) return 'no nodes available to schedule pods';
  const parts = [...reasons].map(([reason, count]) => `${count} ${reason}`).sort();
  return `0/${nodeCount} nodes are available: ${parts.join(', ')}.`;
}
