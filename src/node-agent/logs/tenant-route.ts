/** Resolves the destinations of a pipeline outside kube-system to addresses that {@link TenantRules} allow. */
import { randomInt } from 'node:crypto';
import type { LookupAddress } from 'node:dns';
import { type BlockList, isIP, type LookupFunction } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { Destination, Route } from '../../lib/outgoing/index.ts';
import { type KnownNetwork, normalized, type Target, TenantRules } from './tenant-rules.ts';

export interface TenantRouteOptions {
  readonly namespace: string;
  readonly view: KnownNetwork;
  readonly lookup: LookupFunction;
  /** The address ranges that are refused in every cluster, such as loopback, link-local and multicast. */
  readonly forbidden: BlockList;
}

/**
 * Returns the function to use as `Reach.route`, which resolves a destination to its allowed addresses and throws if
 * there is none. Through a proxy, a name that this node cannot resolve is allowed, with no addresses.
 */
export function tenantRoute({
  namespace,
  view,
  lookup,
  forbidden,
}: TenantRouteOptions): (to: Destination) => Promise<Route> {
  return async ({ host, port, protocol, isProxied }) => {
    const found = await addressesOf(host, lookup).catch((error: unknown) => {
      if (isProxied) return [];
      throw error;
    });
    if (!view.complete) throw new Error("the node has not received the cluster's network policies yet");
    const local = Object.values(networkInterfaces()).flatMap((all) => all?.map(({ address }) => address) ?? []);
    const rules = new TenantRules(view, namespace, local);
    const refusals: string[] = [];
    const isAllowed = (target: Target): boolean => {
      const isForbidden = forbidden.check(target.address, isIP(target.address) === 6 ? 'ipv6' : 'ipv4');
      const refusal = isForbidden
        ? 'a LogPipeline outside kube-system may not send to a loopback, link-local, multicast, broadcast, unspecified or cloud metadata address'
        : rules.refusal(target);
      if (refusal !== undefined) refusals.push(refusal);
      return refusal === undefined;
    };
    const allowed = found.flatMap((address): Target | [] => {
      const target = { address: normalized(address), port, protocol };
      return rotated(rules.endpointsOf(target) ?? [target]).find(isAllowed) ?? [];
    });
    const [first] = allowed;
    // Refuses if no target is allowed. Through a proxy, any refused target is enough, because the proxy may choose any
    // of the host name's addresses and any endpoint.
    if (refusals.length > 0 && (!first || isProxied)) throw new Error(refusals[0]);
    if (!first && !isProxied) throw new Error('the destination Service has no ready endpoint');
    const samePort = allowed.filter((target) => target.port === first?.port);
    return { addresses: samePort.map(({ address }) => address), port: first?.port ?? port };
  };
}

/** Rotates the list to start at a random endpoint, which spreads the nodes' connections. */
function rotated<T>(all: readonly T[]): T[] {
  const start = all.length > 1 ? randomInt(all.length) : 0;
  return [...all.slice(start), ...all.slice(0, start)];
}

function addressesOf(host: string, lookup: LookupFunction): Promise<string[]> {
  if (isIP(host) !== 0) return Promise.resolve([host]);
  return new Promise((resolve, reject) => {
    lookup(host, { all: true }, (error, found) => {
      if (error) reject(error);
      else resolve((found as LookupAddress[]).map(({ address }) => address));
    });
  });
}
