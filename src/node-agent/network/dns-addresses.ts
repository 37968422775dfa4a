/**
 * Adds the cluster DNS addresses to this node's loopback link. If a fallback route to another node exists, the
 * addresses get a lifetime of seconds. They then expire when the agent is killed or hangs, and an agent that exits
 * removes them first, so that queries go to the other node instead of being lost.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { isIPv6 } from 'node:net';
import { routeProtocol } from '../../network/pods/plan.ts';
import { openRouteNetlink, type RouteNetlink } from './addresses/route-netlink.ts';
import { ip, ipBatch, ipJson } from './ip.ts';

const link = 'lo';
/** The lifetime of an address. It is shorter than the five seconds after which resolvers retry. */
const lentSeconds = 4;
const lifetime = ['valid_lft', String(lentSeconds), 'preferred_lft', String(lentSeconds)];

let netlink: RouteNetlink | 'missing' | undefined;

/** The interval at which addresses with a lifetime must be renewed. */
export const renewalMs = 1_000;

interface LinkAddresses {
  readonly addr_info?: readonly { readonly local?: string; readonly dynamic?: boolean }[];
}

/**
 * Adds or renews the addresses, and returns those that have a lifetime and so need further renewals. @throws Error with
 * the output of `ip`
 */
export async function takeDnsAddresses(addresses: readonly string[]): Promise<string[]> {
  const [found] = await ipJson<LinkAddresses>('address', 'show', 'dev', link);
  const present = new Map(found?.addr_info?.map(({ local, dynamic = false }) => [local, dynamic]));
  const lent: string[] = [];
  for (const address of addresses) {
    const isLent = await hasFallbackRoute(address);
    if (isLent) lent.push(address);
    if (!isLent && present.get(address) === false) continue;
    await ip('address', 'replace', ...ownAddress(address), ...(isLent ? lifetime : []));
  }
  return lent;
}

/**
 * Renews the addresses that have a lifetime. It runs every second, so it uses netlink instead of `ip` where possible.
 * @throws Error from the kernel or `ip`
 */
export async function renewDnsAddresses(lent: readonly string[]): Promise<void> {
  netlink ??= openRouteNetlink() ?? 'missing';
  if (netlink !== 'missing') return netlink.holdLoopback(lent, lentSeconds);
  await ipBatch(lent.map((address) => ['address replace', ...ownAddress(address), ...lifetime].join(' ')));
}

/**
 * Removes the addresses that have a fallback route to another node. The others stay, so that clients wait and retry.
 */
export async function giveUpDnsAddresses(addresses: readonly string[]): Promise<void> {
  const lines: string[] = [];
  for (const address of addresses)
    if (await hasFallbackRoute(address)) lines.push(`address delete ${withLength(address)} dev ${link}`);
  // Uses `force`, because an address with a lifetime may have expired already.
  if (lines.length > 0) await ipBatch(lines, { force: true });
}

/** Whether a line of `ip monitor` reports that a loopback address with a lifetime was added or renewed. */
export function isRenewal(line: string): boolean {
  return /^\d+: lo\s.* dynamic /.test(line);
}

/**
 * Allows binding to addresses that are not assigned yet, so that the server is listening before the first query
 * arrives.
 */
export async function allowEarlyListening(address: string): Promise<void> {
  const file = `/proc/sys/net/${isIPv6(address) ? 'ipv6' : 'ipv4'}/ip_nonlocal_bind`;
  if ((await readFile(file, 'utf8')).trim() !== '1') await writeFile(file, '1');
}

async function hasFallbackRoute(address: string): Promise<boolean> {
  const family = isIPv6(address) ? '-6' : '-4';
  return (await ip(family, 'route', 'show', withLength(address), 'proto', String(routeProtocol))).trim() !== '';
}

/**
 * Returns the `ip address` arguments for a DNS address. IPv6 gets `noprefixroute`, because the kernel's prefix route
 * would take precedence over the fallback route to another node.
 */
function ownAddress(address: string): string[] {
  return [withLength(address), 'dev', link, ...(isIPv6(address) ? ['noprefixroute'] : [])];
}

function withLength(address: string): string {
  return `${address}/${isIPv6(address) ? 128 : 32}`;
}
