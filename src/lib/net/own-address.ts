/**
 * Checks whether a configured address belongs to this machine. A successful bind is no proof, because with
 * `ip_nonlocal_bind` any address can be bound.
 */
import { existsSync, readFileSync } from 'node:fs';
import { isIP, isIPv6, SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';

const routingTables = '/proc/net/fib_trie';

/** True only for an IP address that the machine is known to lack; false for host names. */
export function lacksAddress(host: string): boolean {
  if (isIP(host) === 0) return false;
  const { address } = new SocketAddress({ address: host, family: isIPv6(host) ? 'ipv6' : 'ipv4' });
  if (address.startsWith('127.') || ['0.0.0.0', '::', '::1'].includes(address)) return false;
  try {
    if (Object.values(networkInterfaces()).some((infos) => infos?.some((info) => info.address === address)))
      return false;
    return !localRoutes().includes(address);
  } catch {
    // A sandbox may forbid listing the interfaces.
    return false;
  }
}

/**
 * Returns the local IPv4 addresses from the routing tables. Unlike `networkInterfaces`, this includes the addresses of
 * links without a carrier.
 */
function localRoutes(): string[] {
  if (!existsSync(routingTables)) return [];
  return [...readFileSync(routingTables, 'utf8').matchAll(/-- (\S+)\n\s+\/32 host LOCAL/g)].map((match) => match[1]!);
}

/** Returns the message for logs and conditions if the machine lacks the address, and otherwise undefined. */
export function missingAddressProblem(host: string): string | undefined {
  if (!lacksAddress(host)) return undefined;
  return `this machine does not have its configured address ${host}. If its address has changed, run "trimast set-address" on it`;
}
