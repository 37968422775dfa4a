/**
 * Plans one node's pod network: CNI addresses for its own pods, and routes to the other nodes' pods. A route is direct
 * or uses a VXLAN tunnel, as {@link Overlay} describes. With encryption, the routes to other nodes use the WireGuard
 * device instead. Pure.
 *
 * The tunnel is a single device without a fixed peer: each route names its remote end (`encap`). Each node's end has
 * the first address of its range and a MAC address derived from its name, so no address learning is needed.
 */
import { createHash } from 'node:crypto';
import { isIPv6 } from 'node:net';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { isIPv6Range, rangeContains } from '../range.ts';
import { devicePrefix, wireguardOverheadBytes } from '../wireguard/names.ts';
import { deputyRoutes } from './deputy.ts';

/** Marks Trimast's routes (`ip route ... proto 84`), so that other routes are never touched. */
export const routeProtocol = 84;
export const tunnelName = 'trimast-vx';
export const tunnelPort = 4789;
const tunnelId = 84;
/** The gateway value of a blackhole route. */
export const nowhere = 'blackhole';
/** The tunnel overhead in bytes: the IP, UDP, VXLAN and inner Ethernet headers. */
const overhead = { ipv4: 50, ipv6: 70 } as const;
/** The minimum MTU that IPv6 requires. */
const minMtu = 1_280;
const defaultMtu = 1_500;

/**
 * `auto` tunnels only to nodes that share no link with this one, or that have no address in the IP family of their pod
 * range. `always` is for networks that drop packets with unknown addresses. `never` relies on the network to route pod
 * addresses.
 */
export type Overlay = 'auto' | 'always' | 'never';

export interface Link {
  readonly name: string;
  readonly mtu: number;
  /** The link's addresses with their prefix lengths, such as `192.0.2.1/24`. */
  readonly addresses: readonly string[];
}

export interface PodNetworkInput {
  readonly nodeName: string;
  readonly nodes: Iterable<Node>;
  readonly links: readonly Link[];
  readonly overlay: Overlay;
  /** The cluster's DNS addresses. */
  readonly dns?: readonly string[];
  /** The WireGuard device's name. Set only while pod traffic is encrypted. */
  readonly wireguardDevice?: string | undefined;
}

/** The fields of an `ip route` entry that Trimast manages. */
export interface Route {
  readonly destination: string;
  /** The next hop, or {@link nowhere}. Empty in a parsed route that has no gateway. */
  readonly gateway: string;
  /** The address of the remote node, if packets go through the tunnel. */
  readonly tunnelTo?: string;
  /** The WireGuard device. The kernel's route then has no gateway: `gateway` only names the far end. */
  readonly device?: string;
}

export interface Neighbour {
  readonly address: string;
  readonly mac: string;
}

export interface Tunnel {
  readonly mac: string;
  readonly mtu: number;
  /** The source addresses of this node's own traffic through the tunnel, such as `10.244.1.0/32`. */
  readonly addresses: readonly string[];
}

export interface PodNetworkPlan {
  /** This node's pod CIDRs, in the cluster's IP family order. */
  readonly ranges: readonly string[];
  /** The MTU of pod interfaces. */
  readonly mtu: number;
  readonly routes: readonly Route[];
  readonly neighbours: readonly Neighbour[];
  readonly tunnel: Tunnel | undefined;
  /** One message for each pod range of another node that gets no route, with the reason. */
  readonly problems: readonly string[];
}

/** Returns undefined if this node has no pod CIDR yet. */
export function planPodNetwork(input: PodNetworkInput): PodNetworkPlan | undefined {
  const nodes = [...input.nodes].sort((a, b) => compare(nameOf(a), nameOf(b)));
  const own = nodes.find((node) => nameOf(node) === input.nodeName);
  const ranges = podRanges(own);
  if (ranges.length === 0) return undefined;
  const routes: Route[] = [];
  const neighbours: Neighbour[] = [];
  const problems: string[] = [];
  const underlays = new Set<'ipv4' | 'ipv6'>();
  const others: { node: Node; routes: Route[] }[] = [];
  // Start after this node and wrap around, so that the nodes do not all fall back to the same node for DNS.
  const place = nodes.indexOf(own!);
  for (const node of [...nodes.slice(place + 1), ...nodes.slice(0, place)]) {
    const first = routes.length;
    const addresses = internalAddresses(node);
    for (const destination of podRanges(node)) {
      if (input.wireguardDevice !== undefined) {
        routes.push({ destination, gateway: firstOf(destination), device: input.wireguardDevice });
        continue;
      }
      const sameFamily = addresses.find((address) => isIPv6(address) === isIPv6Range(destination));
      if (sameFamily && isPlain(sameFamily, input)) {
        routes.push({ destination, gateway: sameFamily });
        continue;
      }
      const tunnelTo = sameFamily ?? addresses[0];
      if (tunnelTo === undefined || input.overlay === 'never') {
        problems.push(
          `no route to pod range ${destination} of node ${nameOf(node)}: ${tunnelTo === undefined ? 'the node has no InternalIP' : 'the node has no InternalIP of that IP family, and the overlay is "never"'}`,
        );
        continue;
      }
      const gateway = firstOf(destination);
      routes.push({ destination, gateway, tunnelTo });
      neighbours.push({ address: gateway, mac: macOf(nameOf(node)) });
      underlays.add(isIPv6(tunnelTo) ? 'ipv6' : 'ipv4');
    }
    others.push({ node, routes: routes.slice(first) });
  }
  routes.push(...deputyRoutes(input.dns ?? [], others));
  // Blackhole this node's ranges, or packets to a deleted pod would leave by the default route. Because the packets are
  // dropped instead, a connection attempt can still be retried to another pod.
  for (const destination of ranges) routes.push({ destination, gateway: nowhere });
  const linkMtu = Math.min(...ownLinks(own!, input.links).map(({ mtu }) => mtu), 65_535);
  const base = linkMtu === 65_535 ? defaultMtu : linkMtu;
  // Subtract the tunnel overhead as soon as any route uses the tunnel. Existing pods keep the MTU that they were
  // created with.
  const spare = underlays.size === 0 ? 0 : Math.max(...[...underlays].map((family) => overhead[family]));
  const mtu = Math.max(minMtu, base - (input.wireguardDevice === undefined ? spare : wireguardOverheadBytes));
  const tunnel =
    underlays.size === 0
      ? undefined
      : {
          mac: macOf(input.nodeName),
          mtu,
          addresses: ranges.map((range) => `${firstOf(range)}/${isIPv6Range(range) ? 128 : 32}`),
        };
  return { ranges, mtu, routes, neighbours, tunnel, problems };
}

/**
 * Returns the CNI configuration for containerd: a point-to-point link per pod, addresses from the node's ranges, and
 * host ports.
 */
export function cniConfig(ranges: readonly string[], mtu: number, ipamDir: string): string {
  const routes = ranges.map((range) => ({ dst: isIPv6Range(range) ? '::/0' : '0.0.0.0/0' }));
  const config = {
    cniVersion: '0.4.0',
    name: 'trimast',
    plugins: [
      {
        type: 'ptp',
        mtu,
        ipam: { type: 'host-local', dataDir: ipamDir, ranges: ranges.map((subnet) => [{ subnet }]), routes },
      },
      { type: 'portmap', capabilities: { portMappings: true } },
    ],
  };
  return `${JSON.stringify(config, null, 2)}\n`;
}

export function podRanges(node: Node | undefined): readonly string[] {
  const { podCIDR, podCIDRs } = node?.spec ?? {};
  return podCIDRs ?? (podCIDR === undefined ? [] : [podCIDR]);
}

export function internalAddresses(node: Node): string[] {
  return (node.status?.addresses ?? []).filter(({ type }) => type === 'InternalIP').map(({ address }) => address);
}

/** Derives a locally administered MAC address from the node name, so that every node computes the same one. */
export function macOf(nodeName: string): string {
  const bytes = createHash('sha256').update(nodeName).digest().subarray(0, 5);
  return ['02', ...[...bytes].map((byte) => byte.toString(16).padStart(2, '0'))].join(':');
}

/** Arguments of `ip route replace`. */
export function routeArguments(
  { destination, gateway, tunnelTo, device }: Route,
  plan: Pick<PodNetworkPlan, 'ranges'>,
): string[] {
  if (gateway === nowhere) return [nowhere, destination, 'proto', String(routeProtocol)];
  const source = plan.ranges.find((range) => isIPv6Range(range) === isIPv6Range(destination));
  const from = source === undefined ? [] : ['src', firstOf(source)];
  if (device !== undefined) return [destination, 'dev', device, ...from, 'proto', String(routeProtocol)];
  if (tunnelTo === undefined) return [destination, 'via', gateway, 'proto', String(routeProtocol)];
  const encap = ['encap', isIPv6(tunnelTo) ? 'ip6' : 'ip', 'id', String(tunnelId), 'dst', tunnelTo];
  return [destination, ...encap, 'via', gateway, 'dev', tunnelName, 'onlink', ...from, 'proto', String(routeProtocol)];
}

/** Parses the text output of `ip route show proto 84`. Its JSON output is unusable, because it has a duplicate key. */
export function parseRoutes(text: string): Route[] {
  return text
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter(([destination]) => destination)
    .map((words) => {
      const isNowhere = words[0] === nowhere;
      if (isNowhere) words.shift();
      const after = (word: string) => words[words.indexOf(word) + 1] ?? '';
      const tunnelTo = words.includes('encap') ? after('dst') : undefined;
      const destination = words[0]!.includes('/') ? words[0]! : `${words[0]}/${isIPv6(words[0]!) ? 128 : 32}`;
      return {
        destination,
        gateway: isNowhere ? nowhere : words.includes('via') ? after('via') : '',
        ...(tunnelTo !== undefined && { tunnelTo }),
        ...(after('dev').startsWith(devicePrefix) && { device: after('dev') }),
      };
    });
}

export function routeChanges(
  current: readonly Route[],
  wanted: readonly Route[],
): { replace: Route[]; remove: Route[] } {
  const text = ({ gateway, tunnelTo = '', device }: Route) => device ?? `${gateway} ${tunnelTo}`;
  const present = new Map(current.map((route) => [route.destination, text(route)]));
  const destinations = new Set(wanted.map(({ destination }) => destination));
  return {
    replace: wanted.filter((route) => present.get(route.destination) !== text(route)),
    remove: current.filter(({ destination }) => !destinations.has(destination)),
  };
}

function isPlain(gateway: string, { links, overlay }: PodNetworkInput): boolean {
  if (overlay === 'never') return true;
  return overlay === 'auto' && links.some((link) => link.addresses.some((range) => rangeContains(range, gateway)));
}

/** The links that have this node's addresses. */
function ownLinks(own: Node, links: readonly Link[]): Link[] {
  const addresses = new Set(internalAddresses(own));
  return links.filter((link) => link.addresses.some((range) => addresses.has(range.split('/')[0]!)));
}

function firstOf(range: string): string {
  return range.split('/')[0]!;
}

function nameOf(node: Node): string {
  return node.metadata?.name ?? '';
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
