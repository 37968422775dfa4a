import type { Taint } from '../../../api/generated/types/core-v1.ts';
import { tolerates } from '../../../api/meta/tolerates.ts';
import { definePlugin, finalRefusal, scaleFromWorst } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';

const untolerated = finalRefusal('node(s) had untolerated taint(s)');

const isHard = ({ effect }: Taint) => effect === 'NoSchedule' || effect === 'NoExecute';

function isTolerated({ shape }: PodInfo, taint: Taint): boolean {
  return shape.tolerations.some((toleration) => tolerates(toleration, taint));
}

export function toleratesNode(pod: PodInfo, node: NodeInfo): boolean {
  return node.taints.every((taint) => !isHard(taint) || isTolerated(pod, taint));
}

/**
 * Rejects nodes with untolerated NoSchedule or NoExecute taints, and prefers nodes with fewer untolerated
 * PreferNoSchedule taints.
 */
export const taintToleration = definePlugin<undefined, true>({
  name: 'TaintToleration',
  filter: (pod, node) => (toleratesNode(pod, node) ? undefined : untolerated),
  sharedBy: (pod) => pod.shape.tolerationsId,
  preScore: (_pod, _nodes, cluster) => cluster.hasTaints || undefined,
  score: (pod, { taints }) => taints.filter((taint) => !isHard(taint) && !isTolerated(pod, taint)).length,
  normalize: scaleFromWorst,
  curedBy: ['node-changed'],
  mayCure: (event, pod) => event.type === 'node-changed' && toleratesNode(pod, event.node),
});
