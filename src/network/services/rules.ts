/**
 * Builds the endpoint-picking chains that the Services of a table share, and defines the nft keywords of each IP
 * family. Pure.
 */
import type { Chain } from '../nftables/index.ts';
import type { IpFamily } from './fronts.ts';

/**
 * The packet mark bit that requests masquerading, so that replies return through this node. kube-proxy uses the same
 * bit.
 */
export const masqueradeBit = '0x4000';
export const markForMasquerade = `meta mark set meta mark or ${masqueradeBit}`;
/**
 * The index at which a Service port's local endpoints start in the endpoint map. Lower indexes hold its cluster-wide
 * endpoints.
 */
export const localOffset = 1 << 16;

export function words(family: IpFamily) {
  return family === 'IPv4'
    ? ({ table: 'ip', ip: 'ip', address: 'ipv4_addr', loopback: '127.0.0.0/8' } as const)
    : ({ table: 'ip6', ip: 'ip6', address: 'ipv6_addr', loopback: '::1' } as const);
}

type Entrance = 'inside' | 'outside' | 'nodeport';
export const protocols = ['tcp', 'udp', 'sctp'] as const;
export type Protocol = (typeof protocols)[number];

/** Returns a name that fully determines the chain's rules. `usesLocal` means that the traffic policy is Local. */
export function sharedChainName(
  entrance: Entrance,
  protocol: Protocol,
  usesLocal: boolean,
  { cluster, local }: { readonly cluster: number; readonly local: number },
  byClient?: 'by-client',
): string {
  return `${entrance}-${protocol}-${cluster}${usesLocal ? `-local-${local}` : ''}${byClient ? `-${byClient}` : ''}`;
}

/** Builds the chain for a name. @throws Error if the name is not from {@link sharedChainName} */
export function sharedChain(name: string, family: IpFamily): Chain {
  const match = /^(inside|outside|nodeport)-(tcp|udp|sctp)-(\d+)(?:-local-(\d+))?(-by-client)?$/.exec(name);
  if (!match) throw new Error(`not a shared chain: ${name}`);
  const where = {
    entrance: match[1] as Entrance,
    protocol: match[2] as Protocol,
    family,
    byClient: match[5] !== undefined,
  };
  const { entrance } = where;
  const [cluster, local] = [Number(match[3]), match[4] === undefined ? undefined : Number(match[4])];
  const { ip } = words(family);
  const toAny = dnat(where, cluster, 0);
  if (entrance === 'inside')
    return {
      rules: [
        // Masquerade sources other than local pods, so that replies pass through this node.
        `${ip} saddr != @own-pods ${markForMasquerade}`,
        local === undefined ? toAny : dnat(where, local, localOffset),
      ],
    };
  if (local === undefined) return { rules: [markForMasquerade, toAny] };
  return {
    rules: [
      // Local pods and the node itself count as internal clients, whichever address they connect to.
      `${ip} saddr @own-pods ${toAny}`,
      `fib saddr type local ${markForMasquerade} ${toAny}`,
      local > 0 ? dnat(where, local, localOffset) : 'drop',
    ],
  };
}

/** Returns the name of the nft map in which a Service port's endpoints are looked up. */
export function endpointMap(isNodePort: boolean, protocol: Protocol): string {
  return `${isNodePort ? 'nodeport-' : ''}endpoints-${protocol}`;
}

/**
 * Returns the type of an {@link endpointMap}, which maps a Service address and port (or a node port) and an index to an
 * endpoint.
 */
export function endpointMapType(isNodePort: boolean, protocol: Protocol, family: IpFamily): string {
  const { ip } = words(family);
  return `typeof ${lookupKey(isNodePort, protocol, family)} . numgen random mod 1 : ${ip} daddr . ${protocol} dport`;
}

function lookupKey(isNodePort: boolean, protocol: Protocol, family: IpFamily): string {
  return isNodePort ? `${protocol} dport` : `${words(family).ip} daddr . ${protocol} dport`;
}

interface Where {
  readonly entrance: Entrance;
  readonly protocol: Protocol;
  readonly family: IpFamily;
  /** Whether to choose by a hash of the client's address instead of randomly. */
  readonly byClient: boolean;
}

/**
 * Returns the rule that picks one of `count` endpoints. Each protocol has its own map, because `nft` 1.0 cannot list
 * protocol-independent ports.
 */
function dnat({ entrance, protocol, family, byClient }: Where, count: number, offset: number): string {
  const isNodePort = entrance === 'nodeport';
  const by = byClient ? `jhash ${words(family).ip} saddr` : 'numgen random';
  const draw = `${by} mod ${count}${offset > 0 ? ` offset ${offset}` : ''}`;
  const key = `${lookupKey(isNodePort, protocol, family)} . ${draw}`;
  return `meta l4proto ${protocol} dnat ${words(family).ip} to ${key} map @${endpointMap(isNodePort, protocol)}`;
}
