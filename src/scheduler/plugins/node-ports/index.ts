import { definePlugin, refusal } from '../../framework/plugin.ts';
import type { HostPort, NodeInfo, PodShape } from '../../types.ts';

const anyAddress = '0.0.0.0';
const taken = refusal("node(s) didn't have free ports for the requested pod ports");

/**
 * Prevents two pods on a node from using the same host port, protocol and address. The address 0.0.0.0 conflicts with
 * every address.
 */
export const nodePorts = definePlugin({
  name: 'NodePorts',
  preFilter: ({ shape }) => (shape.hostPorts.length > 0 ? { state: undefined } : 'skip'),
  filter: ({ shape }, node) => (arePortsFree(shape, node) ? undefined : taken),
  localBy: ({ shape }) => JSON.stringify(shape.hostPorts),
  curedBy: ['node-changed', 'pod-gone'],
  mayCure: (event, { shape }) =>
    event.type === 'node-changed' || (event.type === 'pod-gone' && event.pod.shape.hostPorts.some(collides(shape))),
});

function arePortsFree(shape: PodShape, node: NodeInfo): boolean {
  for (const other of node.podsWithPorts) if (other.shape.hostPorts.some(collides(shape))) return false;
  return true;
}

const collides = (shape: PodShape) => (other: HostPort) =>
  shape.hostPorts.some(
    ({ port, protocol, ip }) =>
      port === other.port &&
      protocol === other.protocol &&
      (ip === other.ip || ip === anyAddress || other.ip === anyAddress),
  );
