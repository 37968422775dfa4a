/**
 * The masters' `network.bgp` setting: the nodes' autonomous system number, and the routers to which they announce load
 * balancer addresses. Pure.
 */
import { isIP } from 'node:net';

export interface BgpConfig {
  /** The autonomous system number of the nodes. */
  readonly asn: number;
  readonly peers: readonly BgpPeer[];
}

export interface BgpPeer {
  /** The router's address. */
  readonly address: string;
  /** The router's autonomous system number. For iBGP it equals that of the nodes. */
  readonly asn: number;
  /** Default 179. */
  readonly port?: number;
  /** The BGP hold time. Defaults to 9. The router may negotiate a lower one. */
  readonly holdSeconds?: number;
  /** If set, only nodes in this zone (`topology.kubernetes.io/zone`) peer with the router. */
  readonly zone?: string;
}

export const defaultPort = 179;
export const defaultHoldSeconds = 9;
const largestAsn = 2 ** 32 - 1;

/** Returns the first invalid field and why, or undefined. Assumes that the types were already checked. */
export function bgpProblem({ asn, peers }: BgpConfig): { field: string; problem: string } | undefined {
  const isAsn = (value: number) => Number.isInteger(value) && value >= 1 && value <= largestAsn;
  const asnProblem = (value: number) => `is ${value}, but must be a whole number from 1 to ${largestAsn}`;
  if (!isAsn(asn)) return { field: 'asn', problem: asnProblem(asn) };
  if (peers.length === 0) return { field: 'peers', problem: 'must list at least one router' };
  const places = new Set<string>();
  for (const [i, peer] of peers.entries()) {
    const { address, port = defaultPort, holdSeconds = defaultHoldSeconds } = peer;
    const at = (field: string) => `peers[${i}].${field}`;
    if (isIP(address) === 0) return { field: at('address'), problem: `is "${address}", which is not an IP address` };
    if (!isAsn(peer.asn)) return { field: at('asn'), problem: asnProblem(peer.asn) };
    if (holdSeconds < 3) return { field: at('holdSeconds'), problem: `is ${holdSeconds}, but must be at least 3` };
    const place = `${address} ${port}`;
    if (places.has(place))
      return { field: at('address'), problem: `is "${address}", which another peer already uses with the same port` };
    places.add(place);
  }
  return undefined;
}
