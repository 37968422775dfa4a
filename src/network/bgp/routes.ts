/** Decides which load balancer addresses a node announces over BGP. Pure. */
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { holderAnnotation } from '../addresses/claims.ts';
import type { BgpPeer } from './config.ts';
import { isActive, isExcluded } from './node-state.ts';

/**
 * The value of the `trimast.io/announced-by` annotation for an address that is routed by BGP instead of announced on
 * the link. It is not a valid node name.
 */
export const routedHolder = 'all nodes (BGP)';
const serviceLabel = 'kubernetes.io/service-name';

/**
 * Returns the addresses of BGP-routed Services that have a ready endpoint. With `externalTrafficPolicy: Local`, the
 * endpoint must be on this node. Several nodes can announce one address, and routers spread connections across them.
 */
export function routedAddresses(
  services: Iterable<Service>,
  slices: Iterable<EndpointSlice>,
  nodeName: string,
): string[] {
  return addressesServedBy(services, slices, new Set([nodeName]));
}

export interface RoutedCluster {
  readonly services: ReadonlyMap<string, Service>;
  readonly endpointSlices: ReadonlyMap<string, EndpointSlice>;
  readonly nodes: ReadonlyMap<string, Node>;
}

/**
 * Returns {@link routedAddresses}, unless the node is taken out of service. A node that is excluded from load balancers
 * announces nothing. A cordoned node keeps only the addresses that no active node announces, because a cordon must not
 * cut off pods that still run.
 */
export function announcedAddresses(cluster: RoutedCluster, peers: readonly BgpPeer[], nodeName: string): string[] {
  const { services, endpointSlices, nodes } = cluster;
  const node = nodes.get(nodeName);
  if (isExcluded(node)) return [];
  const own = routedAddresses(services.values(), endpointSlices.values(), nodeName);
  if (!node?.spec?.unschedulable) return own;
  const active = new Set([...nodes].filter(([, other]) => isActive(other, peers)).map(([name]) => name));
  if (active.size === 0) return own;
  const covered = new Set(addressesServedBy(services.values(), endpointSlices.values(), active));
  return own.filter((address) => !covered.has(address));
}

function addressesServedBy(
  services: Iterable<Service>,
  slices: Iterable<EndpointSlice>,
  nodeNames: ReadonlySet<string>,
): string[] {
  const routed = new Map<string, Service>();
  for (const service of services) {
    const { metadata, spec } = service;
    if (spec?.type === 'LoadBalancer' && metadata?.annotations?.[holderAnnotation] === routedHolder)
      routed.set(`${metadata.namespace}/${metadata.name}`, service);
  }
  const addresses = new Set<string>();
  if (routed.size === 0) return [];
  for (const { metadata, endpoints } of slices) {
    const service = routed.get(`${metadata?.namespace}/${metadata?.labels?.[serviceLabel]}`);
    if (!service) continue;
    const isLocal = service.spec?.externalTrafficPolicy === 'Local';
    const isServed = endpoints?.some(
      (endpoint) => endpoint.conditions?.ready !== false && (!isLocal || nodeNames.has(endpoint.nodeName ?? '')),
    );
    if (isServed) for (const { ip } of service.status?.loadBalancer?.ingress ?? []) if (ip) addresses.add(ip);
  }
  return [...addresses].sort();
}
