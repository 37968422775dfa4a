/**
 * Plans a second copy of the pods' host port rules. The CNI plugin `portmap` writes its rules only when a sandbox is
 * created, so they are lost for good when the host's firewall flushes the ruleset. The copy is in a table that the
 * agent restores. It runs after `portmap`'s rules, and so sees only the connections that those did not translate. Pure.
 */
import { isIP, isIPv6 } from 'node:net';
import { addressToBigint, bigintToAddress, familyOf } from '../../api/meta/address-range.ts';
import type { Chain, Table } from '../nftables/types.ts';

export const hostPortsChain = 'host-ports';
/** Ports beyond this number have only `portmap`'s rules. */
const maxPorts = 4_096;
const afterPortmap = -99;
const protocols: ReadonlySet<string> = new Set(['TCP', 'UDP', 'SCTP']);

export interface HostPort {
  readonly protocol: string;
  /** Empty for all of the host's addresses. */
  readonly hostIp: string;
  readonly hostPort: number;
  readonly podIp: string;
  readonly containerPort: number;
}

/** Adds the chains for `ports` to a table of the family `inet`. Invalid ports are left out. */
export function withHostPorts(table: Table, ports: readonly HostPort[]): Table {
  const served = servedPorts(ports);
  if (served.length === 0) return table;
  const nat = (hook: 'prerouting' | 'output' | 'postrouting', priority: number, rules: string[]): Chain => ({
    hook: { type: 'nat', hook, priority },
    rules,
  });
  const enter = `fib daddr type local goto ${hostPortsChain}`;
  const podIps = [...new Set(served.map(({ podIp }) => podIp))];
  const chains = new Map<string, Chain>([
    ...table.chains,
    [hostPortsChain, { rules: ['ip6 daddr ::1 return', ...served.map(translation)] }],
    // Only the host itself may reach a port through a loopback address.
    ['host-ports-prerouting', nat('prerouting', afterPortmap, ['ip daddr 127.0.0.0/8 return', enter])],
    ['host-ports-output', nat('output', afterPortmap, [enter])],
    ['host-ports-postrouting', nat('postrouting', 101, podIps.flatMap(masquerading))],
  ]);
  return { ...table, chains };
}

/** Returns the ports that get rules. Their `hostIp` is empty or one address of the pod IP's family. */
export function servedPorts(ports: readonly HostPort[]): HostPort[] {
  const isPort = (port: number) => Number.isInteger(port) && port > 0 && port < 65_536;
  const served = ports.flatMap((port) => {
    const { protocol, hostIp, hostPort, podIp, containerPort } = port;
    if (!protocols.has(protocol) || !isPort(hostPort) || !isPort(containerPort) || !isIP(podIp)) return [];
    if (hostIp === '') return [port];
    // The API accepts any text as `hostIP`, and one bad rule would make the kernel refuse the whole table.
    if (isIP(hostIp) !== isIP(podIp) || hostIp.includes('%') || (isIPv6(hostIp) && hostIp.includes('.'))) return [];
    const address = addressToBigint(hostIp);
    return [{ ...port, hostIp: address === 0n ? '' : bigintToAddress(address, familyOf(hostIp)) }];
  });
  return served.slice(0, maxPorts);
}

function translation({ protocol, hostIp, hostPort, podIp, containerPort }: HostPort): string {
  const [ip, family, target] = isIPv6(podIp) ? ['ip6', 'ipv6', `[${podIp}]`] : ['ip', 'ipv4', podIp];
  const destination = hostIp === '' ? `meta nfproto ${family}` : `${ip} daddr ${hostIp}`;
  return `${destination} ${protocol.toLowerCase()} dport ${hostPort} dnat ${ip} to ${target}:${containerPort}`;
}

/** A pod cannot respond to a loopback address, or through the host to its own address. */
function masquerading(podIp: string): string[] {
  if (isIPv6(podIp)) return [`ct status dnat ip6 daddr ${podIp} ip6 saddr ${podIp} masquerade`];
  return [podIp, '127.0.0.0/8'].map((source) => `ct status dnat ip daddr ${podIp} ip saddr ${source} masquerade`);
}
