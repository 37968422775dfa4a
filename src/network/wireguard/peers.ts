/**
 * The WireGuard peers of one node. A peer's allowed IPs say both what is sent to it and which sources are accepted
 * from it. Nodes report their own keys and addresses, so a claim that two nodes make is granted to neither. Pure.
 */
import { isIP, isIPv6, SocketAddress } from 'node:net';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { mergeRanges } from '../firewall/merge-ranges.ts';
import { internalAddresses, podRanges, type Route } from '../pods/plan.ts';
import { rangeContains } from '../range.ts';
import { publicKeyAnnotation, wireguardPort } from './names.ts';

/** 32 bytes in canonical base64. `wg` refuses the whole command for one malformed key. */
const keyPattern = /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;
const zeroKey = `${'A'.repeat(43)}=`;

export interface Peer {
  readonly publicKey: string;
  readonly endpoint: string;
  /** The peer's pod ranges, host addresses and other CIDRs that are routed to it, sorted. */
  readonly allowedIps: readonly string[];
}

export interface PeerInput {
  readonly nodeName: string;
  readonly nodes: readonly Node[];
  readonly clusterRanges: readonly string[];
  /** The pod network's routes. A peer also gets the DNS addresses for which it is the fallback. */
  readonly routes: readonly Route[];
}

export interface PeerPlan {
  readonly peers: readonly Peer[];
  /** One message for each node or address to which pod traffic is dropped. */
  readonly problems: readonly string[];
}

export function planPeers({ nodeName, nodes, clusterRanges, routes }: PeerInput): PeerPlan {
  const reserved = protectedRanges(nodes, clusterRanges);
  const own = nodes.find(({ metadata }) => metadata?.name === nodeName);
  const ownFamilies = new Set((own ? internalAddresses(own) : []).map(isIP));
  const claimants = nodes.map((node) => ({ node, key: publicKeyOf(node), addresses: hostAddresses(node, reserved) }));
  const claims = Map.groupBy(
    claimants.flatMap(({ node, key, addresses }) => (key ? [key, ...addresses, ...podRanges(node)] : [])),
    (claim) => claim,
  );
  const isUncontested = (claim: string) => claims.get(claim)?.length === 1;
  const routed = Map.groupBy(routes, ({ gateway }) => gateway);
  const peers: Peer[] = [];
  const problems: string[] = [];
  for (const { node, key, addresses } of claimants) {
    if (node === own) continue;
    const name = `node ${node.metadata?.name}`;
    const host = addresses.find((address) => ownFamilies.has(isIP(address)));
    if (key === undefined) problems.push(`${name} has no WireGuard key`);
    else if (!isUncontested(key)) problems.push(`${name} has the same WireGuard key as another node`);
    else if (host === undefined) problems.push(`${name} has no usable address`);
    else {
      for (const claim of [...addresses, ...podRanges(node)])
        if (!isUncontested(claim)) problems.push(`${name} shares ${claim} with another node`);
      const ranges = podRanges(node).filter(isUncontested);
      const viaNode = ranges.flatMap((range) => routed.get(range.split('/')[0]!) ?? []);
      const allowed = [
        ...ranges,
        ...viaNode.map(({ destination }) => destination),
        ...addresses.filter(isUncontested).map(hostRange),
      ];
      const allowedIps = [...new Set(allowed.flatMap((range) => mergeRanges([range])))].sort();
      peers.push({ publicKey: key, endpoint: `${isIPv6(host) ? `[${host}]` : host}:${wireguardPort}`, allowedIps });
    }
  }
  return { peers, problems };
}

/**
 * Returns the node's public key, or undefined if the node has published none, or one that is malformed or all zeros.
 */
export function publicKeyOf(node: Node | undefined): string | undefined {
  const key = node?.metadata?.annotations?.[publicKeyAnnotation];
  return key !== undefined && keyPattern.test(key) && key !== zeroKey ? key : undefined;
}

/**
 * Returns the ranges whose traffic must never pass between nodes unencrypted. Includes each node's ranges, because an
 * external IPAM may assign them outside the cluster's.
 */
export function protectedRanges(nodes: readonly Node[], clusterRanges: readonly string[]): string[] {
  return mergeRanges([...clusterRanges, ...nodes.flatMap(podRanges)]);
}

/**
 * Returns the host addresses of all other nodes, including nodes without a key. Addresses in the `reserved` ranges are
 * omitted.
 */
export function otherNodeAddresses(nodeName: string, nodes: readonly Node[], reserved: readonly string[]): string[] {
  const own = nodes.filter(({ metadata }) => metadata?.name === nodeName).flatMap((it) => hostAddresses(it, reserved));
  return [...new Set(nodes.flatMap((node) => hostAddresses(node, reserved)))].filter((it) => !own.includes(it));
}

export function hostRange(address: string): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}

/**
 * Returns at most one internal address per family, in the kernel's notation. Excludes pod and Service addresses, which
 * a node must not claim.
 */
function hostAddresses(node: Node, reserved: readonly string[]): string[] {
  const usable = internalAddresses(node).filter(
    (address) => isIP(address) !== 0 && !reserved.some((range) => rangeContains(range, address)),
  );
  return [...Map.groupBy(usable, isIP)].map(
    ([family, [address]]) => new SocketAddress({ address: address!, family: family === 4 ? 'ipv4' : 'ipv6' }).address,
  );
}
