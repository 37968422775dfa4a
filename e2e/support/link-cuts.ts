/** Partitions a node with firewall rules in its own network namespace. */
import { execFileSync } from 'node:child_process';

const table = 'netdev trimast-test-cut';

export interface Place {
  readonly name: string;
  readonly namespace: string;
}

export function macOf({ namespace }: Place): string {
  const [link] = JSON.parse(execFileSync('ip', ['-n', namespace, '-json', 'link', 'show', 'eth0']).toString());
  return link.address;
}

/**
 * Drops IP traffic to and from `others`, as a misconfigured firewall would. ARP and ICMPv6, which includes neighbor
 * discovery, still pass.
 */
export function cutFrom(place: Place, others: readonly Place[]): void {
  const macs = `{ ${others.map(macOf).join(', ')} }`;
  const rules = (side: string) => [
    `ether ${side} ${macs} meta protocol ip drop`,
    `ether ${side} ${macs} meta protocol ip6 ip6 nexthdr != icmpv6 drop`,
  ];
  setRules(place, rules('saddr'), rules('daddr'));
}

/** Drops all packets while the link stays up. */
export function cutLink(place: Place): void {
  setRules(place, ['drop'], ['drop']);
}

export function join(place: Place): void {
  nft(place, `table ${table}\ndelete table ${table}\n`);
}

function setRules(place: Place, incoming: readonly string[], outgoing: readonly string[]): void {
  const chain = (hook: string, rules: readonly string[]) =>
    `chain ${hook} {\ntype filter hook ${hook} device eth0 priority -500\n${rules.join('\n')}\n}`;
  nft(place, `table ${table} {\n${chain('ingress', incoming)}\n${chain('egress', outgoing)}\n}\n`);
}

function nft({ namespace }: Place, script: string): void {
  execFileSync('ip', ['netns', 'exec', namespace, 'nft', '-f', '-'], { input: script });
}
