import { definePlugin, finalRefusal } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';

const undeclared = finalRefusal("node(s) didn't match Pod's required features");

const declaresAll = ({ shape }: PodInfo, { declaredFeatures }: NodeInfo) =>
  shape.requiredFeatures.every((feature) => declaredFeatures.includes(feature));

/** Places a pod only on nodes whose `status.declaredFeatures` lists every feature that the pod requires. */
export const nodeDeclaredFeatures = definePlugin<undefined>({
  name: 'NodeDeclaredFeatures',
  filter: (pod, node) => (declaresAll(pod, node) ? undefined : undeclared),
  sharedBy: ({ shape }) => shape.requiredFeatures.join(),
  curedBy: ['node-changed'],
  mayCure: (event, pod) => event.type === 'node-changed' && declaresAll(pod, event.node),
});
