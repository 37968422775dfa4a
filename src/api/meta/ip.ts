/** Validation of IP addresses and CIDRs, with the error messages of Kubernetes. */
import { BlockList, isIP } from 'node:net';
import { type Cidr, parseCidr } from '../../lib/net/ip-address.ts';

export { type Cidr, parseCidr };

export const notAnIp = 'must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)';
export const notACidr = 'must be a valid CIDR value, (e.g. 10.9.8.0/24 or 2001:db8::/64)';

export function validIp(text: string): string | undefined {
  return isIP(text) > 0 && !text.includes('%') ? undefined : notAnIp;
}

const ipv4Mapped = new BlockList();
ipv4Mapped.addSubnet('::ffff:0:0', 96, 'ipv6');

/** Whether the address is an IPv4-mapped IPv6 address, which some programs treat as IPv4 and others as IPv6. */
export function isIpv4Mapped(address: string): boolean {
  return address.includes(':') && isIP(address) === 6 && ipv4Mapped.check(address, 'ipv6');
}

export function validCidr(text: string): string | undefined {
  return parseCidr(text) ? undefined : notACidr;
}

/** Whether `outer` contains `inner` and is larger. */
export function isStrictSubset(inner: Cidr, outer: Cidr): boolean {
  if (inner.family !== outer.family || outer.bits >= inner.bits) return false;
  const block = new BlockList();
  const family = outer.family === 4 ? 'ipv4' : 'ipv6';
  block.addSubnet(outer.address, outer.bits, family);
  return block.check(inner.address, family);
}
