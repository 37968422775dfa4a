/** Helpers for CIDR strings. Pure, apart from a cache of parsed ranges. */
import { BlockList, isIPv6 } from 'node:net';
import { parseLooseCidr } from '../lib/net/ip-address.ts';

const parsed = new Map<string, BlockList | undefined>();
const maxParsed = 20_000;

/** Whether `range` (`10.0.0.0/8`, `fd00::/8`) contains `address`. False for an invalid range. */
export function rangeContains(range: string, address: string): boolean {
  let list = parsed.get(range);
  if (!list) {
    if (parsed.size >= maxParsed) parsed.clear();
    list = blockList(range);
    parsed.set(range, list);
  }
  return list?.check(address, isIPv6(address) ? 'ipv6' : 'ipv4') ?? false;
}

function blockList(range: string): BlockList | undefined {
  const cidr = parseLooseCidr(range);
  if (!cidr) return undefined;
  const list = new BlockList();
  list.addSubnet(cidr.address, cidr.bits, `ipv${cidr.family}`);
  return list;
}

export function isIPv6Range(range: string): boolean {
  return range.includes(':');
}

/** Returns the cluster's pod CIDRs, comma-separated, in allocation order. */
export function allPodCidrs(network: {
  readonly podCidr: string;
  readonly additionalPodCidrs?: readonly string[] | undefined;
}): string {
  return [network.podCidr, ...(network.additionalPodCidrs ?? [])].join();
}

export function rangesOverlap(a: string, b: string): boolean {
  if (isIPv6Range(a) !== isIPv6Range(b)) return false;
  return rangeContains(a, b.split('/')[0]!) || rangeContains(b, a.split('/')[0]!);
}
