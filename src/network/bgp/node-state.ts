/** Determines a node's BGP peers, and whether it should attract the traffic of load balancers. Pure. */
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { BgpPeer } from './config.ts';

const excludeLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';
const zoneLabel = 'topology.kubernetes.io/zone';

export function isExcluded(node: Node | undefined): boolean {
  return node?.metadata?.labels?.[excludeLabel] !== undefined;
}

export function peersOf(node: Node | undefined, peers: readonly BgpPeer[]): BgpPeer[] {
  return peers.filter(({ zone }) => zone === undefined || zone === node?.metadata?.labels?.[zoneLabel]);
}

/**
 * Whether the node is ready, not cordoned, not excluded from load balancers, and has a BGP peer. Such a node announces
 * every address that it can serve.
 */
export function isActive(node: Node, peers: readonly BgpPeer[]): boolean {
  const isReady = node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
  return isReady && !node.spec?.unschedulable && !isExcluded(node) && peersOf(node, peers).length > 0;
}
