/**
 * The nftables table that makes encryption fail closed. Routes disappear with their device, and packets would then
 * follow the default route. These rules drop them whatever the routes say, and outlive the agent. Pure.
 */
import type { Chain, Hook, NftSet, Table } from '../nftables/types.ts';
import { isIPv6Range } from '../range.ts';
import { serviceMark } from './names.ts';

export const guardTableName = 'trimast-wireguard';

const beforeConntrack = -310;
const afterDestinationNat = -80;
/** Filter before masquerading, which would hide a pod's source address. */
const beforeSourceNat = 90;
const families = [
  { ip: 'ip', suffix: '4', type: 'ipv4_addr' },
  { ip: 'ip6', suffix: '6', type: 'ipv6_addr' },
] as const;

export interface GuardInput {
  readonly device: string;
  /** This node's pod ranges. */
  readonly ownRanges: readonly string[];
  /** All pod and Service ranges, without overlaps. */
  readonly protectedRanges: readonly string[];
  /** The other nodes' host addresses. */
  readonly nodeAddresses: readonly string[];
}

export function guardTable({ device, ownRanges, protectedRanges, nodeAddresses }: GuardInput): Table {
  const sets = new Map<string, NftSet>();
  for (const { suffix, type } of families)
    for (const [name, all] of Object.entries({ own: ownRanges, cluster: protectedRanges, nodes: nodeAddresses })) {
      const elements = new Map(all.filter((it) => isIPv6Range(it) === (suffix === '6')).map((it) => [it, '']));
      sets.set(name + suffix, { kind: 'set', type: `type ${type}`, flags: ['interval'], elements });
    }
  const each = (rule: (ip: string, suffix: string) => string) => families.map(({ ip, suffix }) => rule(ip, suffix));
  const serviceToNode = (verdict: string) =>
    each((ip, n) => `${ip} daddr @nodes${n} ct status dnat ct direction original ${verdict}`);
  const mark = serviceToNode(`meta mark set meta mark or ${serviceMark}`);
  const chain = (type: Hook['type'], hook: Hook['hook'], priority: number, rules: string[]): Chain => ({
    hook: { type, hook, priority },
    rules,
  });
  const chains = {
    arriving: chain('filter', 'prerouting', beforeConntrack, [
      `iifname "${device}" accept`,
      'iifname "lo" accept',
      ...each((ip, n) => `${ip} saddr @cluster${n} ${ip} saddr != @own${n} counter drop`),
    ]),
    'mark-forwarded': chain('filter', 'prerouting', afterDestinationNat, mark),
    'mark-local': chain('route', 'output', afterDestinationNat, mark),
    leaving: chain('filter', 'postrouting', beforeSourceNat, [
      `oifname "${device}" accept`,
      'oifname "lo" accept',
      ...each((ip, n) => `${ip} daddr @cluster${n} ${ip} daddr != @own${n} counter drop`),
      ...each((ip, n) => `${ip} saddr @own${n} ${ip} daddr @nodes${n} counter drop`),
      ...serviceToNode('counter drop'),
    ]),
  };
  return { family: 'inet', name: guardTableName, chains: new Map(Object.entries(chains)), sets };
}
