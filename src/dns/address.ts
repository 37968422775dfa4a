/** Converts between IP addresses and their forms in DNS names: reverse names and dashed addresses. Pure. */
import { isIPv4, isIPv6, SocketAddress } from 'node:net';
import type { Labels } from './name.ts';

/** Returns the canonical form of an address, because IPv6 has many spellings. */
export function addressKey(address: string): string {
  if (!isIPv6(address)) return address;
  return new SocketAddress({ address, family: 'ipv6' }).address;
}

/**
 * Parses a reverse name: `4 3 2 1 in-addr arpa` → `1.2.3.4`, or IPv6 from 32 hex digits. Returns undefined if it does
 * not name one address.
 */
export function reverseAddress(labels: Labels): string | undefined {
  if (labels.at(-1) !== 'arpa') return undefined;
  const parts = labels.slice(0, -2).reverse();
  if (labels.at(-2) === 'in-addr') {
    const address = parts.join('.');
    return isIPv4(address) ? address : undefined;
  }
  if (labels.at(-2) !== 'ip6' || parts.length !== 32 || !parts.every((part) => /^[0-9a-f]$/.test(part)))
    return undefined;
  return addressKey(parts.join('').replace(/(....)(?=.)/g, '$1:'));
}

/** Parses the address in a pod's DNS name: `1-2-3-4` → `1.2.3.4`, `2001-db8--1` → `2001:db8::1`. */
export function dashedAddress(label: string): string | undefined {
  const asIPv4 = label.replaceAll('-', '.');
  if (isIPv4(asIPv4)) return asIPv4;
  const asIPv6 = label.replaceAll('-', ':');
  return isIPv6(asIPv6) ? addressKey(asIPv6) : undefined;
}

export function toDashes(address: string): string {
  return address.replaceAll(/[.:]/g, '-');
}
