/**
 * Fallback routes for the cluster DNS. Every node has the DNS addresses locally, but releases them while its agent is
 * down. Queries then follow a route to the next ready node, over the pod network. The route can stay installed at all
 * times, because local addresses take precedence over it. Pure.
 */
import { isIPv6 } from 'node:net';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { isIPv6Range } from '../range.ts';
import type { Route } from './plan.ts';

/**
 * Returns a route for each DNS address, through the first ready node in `others` that has a route of its IP family. An
 * address without such a node gets no route. `others` are the other nodes in name order, starting after this one and
 * wrapping around, each with the routes to its pods.
 */
export function deputyRoutes(
  dns: readonly string[],
  others: readonly { readonly node: Node; readonly routes: readonly Route[] }[],
): Route[] {
  const ready = others.filter(({ node }) => isReady(node));
  return dns.flatMap((address) => {
    const routes = ready.flatMap((other) => other.routes);
    const way = routes.find(({ destination }) => isIPv6Range(destination) === isIPv6(address));
    return way ? [{ ...way, destination: `${address}/${isIPv6(address) ? 128 : 32}` }] : [];
  });
}

function isReady({ status }: Node): boolean {
  return status?.conditions?.some(({ type, status: is }) => type === 'Ready' && is === 'True') === true;
}
