import { definePlugin, finalRefusal } from '../../framework/plugin.ts';

const otherNode = finalRefusal("node(s) didn't match the requested node name");

/** A pod that specifies a node name fits only on that node. */
export const nodeName = definePlugin({
  name: 'NodeName',
  filter: (pod, node) => (pod.nodeName === '' || pod.nodeName === node.name ? undefined : otherNode),
  sharedBy: (pod) => pod.nodeName,
  curedBy: ['node-changed'],
  mayCure: (event, pod) => event.type === 'node-changed' && event.node.name === pod.nodeName,
});
