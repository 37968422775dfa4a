/**
 * Evaluates NetworkPolicies for one packet and identifies the deciding rule. It implements the same semantics as the
 * nodes' rules, independently. Pure.
 */
import type {
  Direction,
  NamespaceLabels,
  Peer,
  Policy,
  PolicyPod,
  PolicyRule,
  PortMatch,
} from '../policies/compile.ts';
import { isSelected, selects } from '../policies/compile.ts';
import { isIPv6Range, rangeContains } from '../range.ts';

export interface Packet {
  readonly from: End;
  readonly to: End;
  /** The protocol in lowercase. */
  readonly protocol: string;
  /** The destination port; undefined if it is unspecified. */
  readonly port: number | undefined;
}

export interface End {
  readonly address: string;
  /** Undefined for a hostNetwork pod or an address that is not a pod's. */
  readonly pod: PolicyPod | undefined;
}

export interface Verdict {
  /**
   * The policies that select the pod for this direction, sorted by namespace and name. If there are none, all traffic
   * is allowed.
   */
  readonly policies: readonly Policy[];
  readonly allowed: boolean;
  /** The first rule that allows the packet, numbered from 1. Absent if the packet is denied or needs no rule. */
  readonly by?: { readonly policy: Policy; readonly rule: number };
}

/** Returns the verdict of the sender's node for `egress`, or of the receiver's node for `ingress`. */
export function judge(
  policies: Iterable<Policy>,
  direction: Direction,
  packet: Packet,
  labelsOf: NamespaceLabels,
): Verdict {
  const [subject, other] = direction === 'ingress' ? [packet.to, packet.from] : [packet.from, packet.to];
  const { pod } = subject;
  if (!pod) return { policies: [], allowed: true };
  const applying = [...policies]
    .filter((policy) => policy[direction] !== undefined && selects(policy, pod))
    .sort((a, b) => (a.key < b.key ? -1 : 1));
  if (applying.length === 0 || subject.address === other.address) return { policies: applying, allowed: true };
  for (const policy of applying) {
    const index = policy[direction]!.findIndex((rule) => matches(rule, other, packet, labelsOf));
    if (index >= 0) return { policies: applying, allowed: true, by: { policy, rule: index + 1 } };
  }
  return { policies: applying, allowed: false };
}

function matches({ peers, ports }: PolicyRule, other: End, packet: Packet, labelsOf: NamespaceLabels): boolean {
  const isPeer = peers === undefined || peers.some((peer) => isMeant(peer, other, labelsOf));
  return isPeer && (ports === undefined || ports.some((port) => isPort(port, packet)));
}

function isMeant(peer: Peer, { address, pod }: End, labelsOf: NamespaceLabels): boolean {
  if (peer.kind === 'pods') return pod !== undefined && isSelected(peer.selection, pod, labelsOf);
  // A range never matches an address of the other family. `::/0` contains the IPv4-mapped addresses, but must not match
  // IPv4 packets.
  if (isIPv6Range(peer.range) !== isIPv6Range(address)) return false;
  return rangeContains(peer.range, address) && !peer.except.some((range) => rangeContains(range, address));
}

function isPort({ protocol, first, last, name }: PortMatch, packet: Packet): boolean {
  if (protocol !== packet.protocol) return false;
  if (name !== undefined) {
    return (packet.to.pod?.ports ?? []).some(
      (port) => port.name === name && port.protocol === protocol && port.port === packet.port,
    );
  }
  if (first === undefined) return true;
  return packet.port !== undefined && packet.port >= first && packet.port <= (last ?? first);
}
