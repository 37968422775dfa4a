/** Plans one route for each pod CIDR, to the node that owns it. Pure. */
import type { Node, NodeAddress, NodeCondition } from '../../api/generated/types/core-v1.ts';
import { type AddressRange, usableRange } from '../../api/meta/address-range.ts';
import type { Route } from '../provider.ts';

export interface RoutePlan {
  /** The routes to delete, before any route is created. A changed route is deleted and recreated. */
  readonly delete: readonly Route[];
  readonly create: readonly Route[];
}

export const podRangesOf = ({ spec }: Node): readonly string[] =>
  spec?.podCIDRs ?? (spec?.podCIDR ? [spec.podCIDR] : []);

/** `podCidr` holds the cluster's pod ranges, comma-separated. Routes outside these ranges are never deleted. */
export function planRoutes(nodes: readonly Node[], routes: readonly Route[], podCidr: string): RoutePlan {
  const ranges = podCidr.split(',').flatMap((cidr) => usableRange(cidr.trim()) ?? []);
  const wanted = new Map(nodes.flatMap((node) => podRangesOf(node).map((cidr) => [cidr, routeTo(node, cidr)])));
  const kept = new Set<string>();
  const wrong: Route[] = [];
  for (const route of routes) {
    if (!ranges.some((range) => isWithin(range, route.cidr))) continue;
    const want = wanted.get(route.cidr);
    if (want && !route.blackhole && !kept.has(route.cidr) && leadsTo(route, want)) kept.add(route.cidr);
    else wrong.push(route);
  }
  return { delete: wrong, create: [...wanted.values()].filter(({ cidr }) => !kept.has(cidr)) };
}

function routeTo({ metadata, spec, status }: Node, cidr: string): Route {
  return { node: metadata!.name!, providerId: spec?.providerID, cidr, addresses: status?.addresses ?? [] };
}

function leadsTo(route: Route, { node, addresses = [] }: Route): boolean {
  const textOf = (all: readonly NodeAddress[]) => all.map(({ type, address }) => `${type} ${address}`).sort();
  return route.node === node && (!route.addresses || textOf(route.addresses).join() === textOf(addresses).join());
}

function isWithin({ family, first, size }: AddressRange, cidr: string): boolean {
  const inner = usableRange(cidr);
  return inner !== undefined && inner.family === family && inner.first >= first && inner.first < first + size;
}

/** Returns the NetworkUnavailable condition to set, or undefined if the Node's condition already has that status. */
export function networkCondition({ status }: Node, hasRoutes: boolean): NodeCondition | undefined {
  const wanted = hasRoutes ? 'False' : 'True';
  const present = status?.conditions?.find(({ type }) => type === 'NetworkUnavailable')?.status;
  if (present === wanted) return undefined;
  return hasRoutes
    ? { type: 'NetworkUnavailable', status: wanted, reason: 'RouteCreated', message: 'RouteController created a route' }
    : {
        type: 'NetworkUnavailable',
        status: wanted,
        reason: 'NoRouteCreated',
        message: 'RouteController failed to create a route',
      };
}
