/** Warnings, worded as in Kubernetes, for addresses that are accepted but are non-canonical or ambiguous. */
import { addressToBigint, bigintToAddress, canonicalAddress, familyOf } from '../meta/address-range.ts';
import { parseCidr, validIp } from '../meta/ip.ts';

export function ipWarnings(field: string, address: string | undefined): string[] {
  if (!address || validIp(address) !== undefined) return [];
  const canonical = canonicalAddress(address);
  if (canonical === address) return [];
  return [`${field}: IPv6 address "${address}" should be in RFC 5952 canonical format ("${canonical}")`];
}

export function cidrWarnings(field: string, text: string): string[] {
  const cidr = parseCidr(text);
  if (!cidr) return [];
  const family = familyOf(cidr.address);
  const bits = cidr.family === 4 ? 32 : 128;
  const hostBits = BigInt(bits - cidr.bits);
  const address = addressToBigint(cidr.address);
  const network = (address >> hostBits) << hostBits;
  const block = `${bigintToAddress(network, family)}/${cidr.bits}`;
  if (network !== address) {
    const single = `${canonicalAddress(cidr.address)}/${bits}`;
    return [`${field}: CIDR value "${text}" is ambiguous in this context (should be "${block}" or "${single}"?)`];
  }
  if (block === text) return [];
  return [`${field}: IPv6 CIDR value "${text}" should be in RFC 5952 canonical format ("${block}")`];
}
