/**
 * The nftables rules for cluster DNS on this node. DNS packets bypass conntrack, because each query would take an entry
 * and could fill the table. ICMP unreachable errors and TCP resets from the DNS addresses are dropped, so that clients
 * retry instead of failing while the agent restarts. Pure.
 */
import { isIPv6 } from 'node:net';
import type { Chain, Table } from '../../network/nftables/index.ts';

export const dnsTableName = 'trimast-dns';

export function dnsGuard(addresses: readonly string[]): Table {
  const chains = new Map<string, Chain>();
  const each = (rule: (family: 'ip' | 'ip6', address: string) => string[]) =>
    addresses.flatMap((address) => rule(isIPv6(address) ? 'ip6' : 'ip', address));
  const toServer = (family: string, address: string) =>
    ['udp', 'tcp'].map((protocol) => `${family} daddr ${address} ${protocol} dport 53 notrack`);
  const fromServer = (family: string, address: string) =>
    ['udp', 'tcp'].map((protocol) => `${family} saddr ${address} ${protocol} sport 53 notrack`);
  chains.set('prerouting', { hook: { type: 'filter', hook: 'prerouting', priority: -300 }, rules: each(toServer) });
  chains.set('output', {
    hook: { type: 'filter', hook: 'output', priority: -300 },
    rules: each((family, address) => [
      ...toServer(family, address),
      ...fromServer(family, address),
      family === 'ip'
        ? `ip saddr ${address} icmp type destination-unreachable drop`
        : `ip6 saddr ${address} icmpv6 type destination-unreachable drop`,
      `${family} saddr ${address} tcp sport 53 tcp flags & rst == rst drop`,
    ]),
  });
  return { family: 'inet', name: dnsTableName, chains, sets: new Map() };
}
