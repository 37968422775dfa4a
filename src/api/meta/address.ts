/** Parses and formats IP addresses and prefixes. As in Kubernetes, IPv4-mapped addresses and zones are rejected. */

import { bitsOfFamily, formatIp, parseCidr, parseIp } from '../../lib/net/ip-address.ts';

export interface Address {
  readonly family: 4 | 6;
  readonly value: bigint;
}

export interface Prefix {
  /** The address as written, so host bits may be set. */
  readonly address: Address;
  /** The prefix length in bits. */
  readonly length: number;
}

export function parseAddress(text: string): Address | undefined {
  const address = parseIp(text);
  return address?.family === 6 && address.value >> 32n === 0xffffn ? undefined : address;
}

export function parsePrefix(text: string): Prefix | undefined {
  const cidr = parseCidr(text);
  const address = cidr && parseAddress(cidr.address);
  return address && { address, length: cidr.bits };
}

/** Returns the address with its first `length` bits kept and the others set to zero. */
export function maskAddress(address: Address, length: number): Address {
  const shift = BigInt(bitsOfFamily(address.family) - length);
  return { family: address.family, value: (address.value >> shift) << shift };
}

/** Formats an address in canonical form, which for IPv6 is that of RFC 5952. */
export function formatAddress(address: Address): string {
  return formatIp(address);
}
