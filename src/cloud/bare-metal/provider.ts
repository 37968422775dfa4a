/**
 * Load balancers without a cloud, with addresses from the operator's pools. By default, an address is assigned to one
 * healthy node, its holder, which announces it with ARP or NDP and distributes the traffic through its service proxy.
 * Holders are probed continuously, and the addresses of a holder that stops responding move to another node. With BGP,
 * there is no single holder.
 */
import type { Service } from '../../api/generated/types/core-v1.ts';
import { canonicalAddress, familyOf, type IpFamily } from '../../api/meta/address-range.ts';
import {
  CloudError,
  type CloudProvider,
  type LoadBalancer,
  type LoadBalancers,
  type Surroundings,
} from '../provider.ts';
import { chooseHolder } from './holder.ts';
import { freeAddress, isInPools, type Pool } from './pools.ts';

/**
 * Names the node that announces the Service's addresses, or says that they are routed with BGP. Agents act on this
 * annotation.
 */
export const holderAnnotation = 'trimast.io/announced-by';
/** The annotation's value, instead of a node name, when agents announce the addresses to routers. */
const routedHolder = 'all nodes (BGP)';
/** The annotation in which a Service requests specific addresses: comma-separated, one per IP family. */
export const wishAnnotation = 'trimast.io/load-balancer-ips';
export const bareMetalClass = 'trimast.io/bare-metal';

export interface BareMetalOptions {
  readonly pools: readonly Pool[];
  /** Returns the address holders that currently fail their probes. */
  silent(): ReadonlySet<string>;
  /** Returns the nodes that other nodes cannot reach, even if the masters can. */
  cutOff?(): ReadonlySet<string>;
  /** Whether the addresses are routed with BGP, so that no node announces them with ARP or NDP. */
  readonly isRouted?: boolean;
}

type AnnotatedBalancer = LoadBalancer & { readonly annotations: Readonly<Record<string, string>> };

interface BareMetalBalancers extends LoadBalancers {
  ensure(...given: Parameters<LoadBalancers['ensure']>): Promise<AnnotatedBalancer>;
}

/** `pools` and `isRouted` are read at every call, so they may change. */
export function createBareMetalProvider(options: BareMetalOptions): Omit<CloudProvider, 'loadBalancers'> & {
  readonly loadBalancerClass: string;
  readonly loadBalancers: BareMetalBalancers;
} {
  const { silent, cutOff = () => new Set<string>() } = options;
  /** Assigned addresses by Service key, including those that the cached Services do not show yet. */
  const given = new Map<string, readonly string[]>();
  return {
    name: 'bare-metal',
    loadBalancerClass: bareMetalClass,
    loadBalancers: {
      async ensure(service, surroundings) {
        const key = keyOf(service);
        const addresses = give(key, service, surroundings, options.pools, given);
        given.set(key, addresses);
        if (options.isRouted) return loadBalancer(addresses, routedHolder);
        const present = service.metadata?.annotations?.[holderAnnotation];
        const { nodes, endpointSlices } = surroundings;
        const holder = chooseHolder(service, nodes, endpointSlices, silent(), present, cutOff());
        return loadBalancer(addresses, holder ?? present);
      },
      async release(key) {
        given.delete(key);
      },
    },
  };
}

function loadBalancer(addresses: readonly string[], holder: string | undefined): AnnotatedBalancer {
  return {
    ingress: addresses.map((ip) => ({ ip, ipMode: 'VIP' })),
    annotations: holder === undefined ? {} : { [holderAnnotation]: holder },
  };
}

function give(
  key: string,
  service: Service,
  { services }: Surroundings,
  pools: readonly Pool[],
  given: ReadonlyMap<string, readonly string[]>,
): string[] {
  const used = new Set<string>();
  for (const [other, addresses] of given) if (other !== key) for (const address of addresses) used.add(address);
  for (const other of services) {
    if (keyOf(other) === key || other.spec?.type !== 'LoadBalancer' || given.has(keyOf(other))) continue;
    for (const { ip } of other.status?.loadBalancer?.ingress ?? []) if (ip) used.add(canonicalAddress(ip));
  }
  const held = given.get(key) ?? (service.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  const families = (service.spec?.ipFamilies ?? ['IPv4']) as IpFamily[];
  const wishes = wishesOf(service);
  const addresses: string[] = [];
  for (const family of families) {
    const wish = wishes.find((address) => familyOf(address) === family);
    const kept = held.find(
      (address) => familyOf(address) === family && isInPools(pools, address) && !used.has(address),
    );
    if (wish !== undefined) {
      if (!isInPools(pools, wish)) throw new CloudError(`the address ${wish} is not in any load balancer pool`);
      if (used.has(wish)) throw new CloudError(`the address ${wish} belongs to another Service`);
      addresses.push(wish);
    } else {
      const address = kept ?? freeAddress(pools, family, used);
      if (address !== undefined) addresses.push(address);
    }
  }
  if (addresses.length === 0)
    throw new CloudError(
      pools.length === 0
        ? 'the cluster has no pool of addresses for load balancers: set network.loadBalancerPools with "trimast config set"'
        : `the load balancer pools have no ${families.join(' or ')} address left`,
    );
  return addresses;
}

function wishesOf({ metadata, spec }: Service): string[] {
  const asked = [...(metadata?.annotations?.[wishAnnotation] ?? '').split(','), spec?.loadBalancerIP ?? ''];
  return asked
    .map((text) => text.trim())
    .filter((text) => text !== '')
    .map((text) => {
      try {
        return canonicalAddress(text);
      } catch (cause) {
        throw new CloudError(`the requested load balancer address "${text}" is not an IP address`, { cause });
      }
    });
}

function keyOf({ metadata }: Service): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
