/** Arithmetic on IPv4 and IPv6 addresses and address ranges. */
import { isIPv4 } from 'node:net';
import { formatIp, parseCidr, parseIp } from '../../lib/net/ip-address.ts';

export type IpFamily = 'IPv4' | 'IPv6';

export function familyOf(address: string): IpFamily {
  return isIPv4(address) ? 'IPv4' : 'IPv6';
}

/** @throws RangeError if the text is not an IP address */
export function addressToBigint(address: string): bigint {
  const parsed = parseIp(address);
  if (!parsed) throw new RangeError(`"${address}" is not an IP address`);
  return parsed.value;
}

/** Returns the canonical form, which for IPv6 is that of RFC 5952. */
export function bigintToAddress(value: bigint, family: IpFamily): string {
  return formatIp({ family: family === 'IPv4' ? 4 : 6, value });
}

export function canonicalAddress(address: string): string {
  return bigintToAddress(addressToBigint(address), familyOf(address));
}

/**
 * The assignable addresses of a CIDR: all but the network address and, for IPv4, the broadcast address. In a CIDR of
 * one or two addresses, all are assignable.
 */
export interface AddressRange {
  readonly cidr: string;
  readonly family: IpFamily;
  readonly first: bigint;
  /** The number of addresses, starting at `first`. */
  readonly size: bigint;
}

/** Returns undefined if the text is not a CIDR. */
export function usableRange(text: string): AddressRange | undefined {
  const cidr = parseCidr(text);
  if (!cidr) return undefined;
  const family: IpFamily = cidr.family === 4 ? 'IPv4' : 'IPv6';
  const hostBits = BigInt((cidr.family === 4 ? 32 : 128) - cidr.bits);
  const base = (addressToBigint(cidr.address) >> hostBits) << hostBits;
  const total = 1n << hostBits;
  if (total <= 2n) return { cidr: text, family, first: base, size: total };
  return { cidr: text, family, first: base + 1n, size: total - (family === 'IPv4' ? 2n : 1n) };
}

export function isInRange(range: AddressRange, address: string): boolean {
  if (familyOf(address) !== range.family) return false;
  const value = addressToBigint(address);
  return value >= range.first && value < range.first + range.size;
}

export function addressAt(range: AddressRange, offset: bigint): string {
  return bigintToAddress(range.first + offset, range.family);
}
