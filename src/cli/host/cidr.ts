/** CIDR arithmetic for address planning: IPv4 ranges as numbers, and addresses within a range of either family. */
import { formatAddress, parsePrefix } from '../../api/meta/address.ts';

export interface Cidr {
  readonly base: number;
  readonly prefixLength: number;
}

/** A bare address counts as /32. @throws RangeError if the text is not an IPv4 range. */
export function parseCidr(text: string): Cidr {
  const prefix = parsePrefix(text.includes('/') ? text : `${text}/32`);
  if (prefix?.address.family !== 4) throw new RangeError(`"${text}" is not an IPv4 range`);
  const address = Number(prefix.address.value);
  const prefixLength = prefix.length;
  return { base: address - (address % size(prefixLength)), prefixLength };
}

export function overlap(a: Cidr, b: Cidr): boolean {
  return a.base < b.base + size(b.prefixLength) && b.base < a.base + size(a.prefixLength);
}

/** The address `offset` after the base of a range, as text. */
export function addressAt(cidr: Cidr, offset: number): string {
  return formatAddress({ family: 4, value: BigInt(cidr.base + offset) });
}

export function formatCidr(cidr: Cidr): string {
  return `${addressAt(cidr, 0)}/${cidr.prefixLength}`;
}

function size(prefixLength: number): number {
  return 2 ** (32 - prefixLength);
}

/** Returns the address `offset` after the base of a range of either family. @throws RangeError for an invalid range */
export function hostAt(range: string, offset: number): string {
  const prefix = parsePrefix(range);
  if (!prefix) throw new RangeError(`"${range}" is not an IP range`);
  return formatAddress({ family: prefix.address.family, value: prefix.address.value + BigInt(offset) });
}

/** Returns the prefix length with its slash, such as `/24`. */
export function lengthOf(range: string): string {
  return range.slice(range.indexOf('/'));
}
