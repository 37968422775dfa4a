/**
 * Reduces a Node to what its own agent receives: pod CIDRs, labels, taints, addresses, readiness and the volumes in
 * use. The network stream carries the other nodes. Pure.
 */
import type { Node } from '../api/generated/types/core-v1.ts';

export function ownNode({ metadata, spec, status }: Node): Node {
  const { name, uid, resourceVersion, labels } = metadata ?? {};
  const { podCIDR, podCIDRs, taints } = spec ?? {};
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid, resourceVersion, labels },
    spec: { podCIDR, podCIDRs, taints },
    status: {
      addresses: status?.addresses,
      ...(ready && { conditions: [{ type: ready.type, status: ready.status }] }),
      ...(status?.volumesInUse && { volumesInUse: status.volumesInUse }),
    },
  };
}

/**
 * Whether two versions of a Node are equal in all fields that matter to its own agent. The resourceVersion is not
 * compared.
 */
export function sameOwnNode(a: Node, b: Node): boolean {
  return visible(a) === visible(b);
}

function visible(node: Node): string {
  const { metadata, spec, status } = ownNode(node);
  return JSON.stringify([metadata?.uid, metadata?.labels, spec, status]);
}
