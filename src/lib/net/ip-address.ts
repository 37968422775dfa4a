/**
 * Parses and formats IP addresses and CIDR ranges. Node.js decides which texts are addresses, because ipaddr.js also
 * accepts octal, hexadecimal and shortened IPv4 forms. ipaddr.js converts between text and bytes. Pure.
 */
import { isIP } from 'node:net';
import ipaddr from 'ipaddr.js';

export interface IpAddress {
  readonly family: 4 | 6;
  readonly value: bigint;
}

export interface Cidr {
  /** The address as written, so host bits may be set. */
  readonly address: string;
  /** The prefix length. */
  readonly bits: number;
  readonly family: 4 | 6;
}

export function bitsOfFamily(family: 4 | 6): number {
  return family === 4 ? 32 : 128;
}

/** Returns undefined if the text is not an IP address, or has a zone. An IPv4-mapped address stays IPv6. */
export function parseIp(text: string): IpAddress | undefined {
  const family = isIP(text);
  if (family === 0 || text.includes('%')) return undefined;
  // ipaddr.js reads `::1.2.3.4` as `::ffff:1.2.3.4`, which is another address, but reads `0::1.2.3.4` as written.
  const parsed = family === 4 ? ipaddr.IPv4.parse(text) : ipaddr.IPv6.parse(text.replace(/^::(?=\d+\.)/, '0::'));
  return { family: family as 4 | 6, value: parsed.toByteArray().reduce((sum, byte) => (sum << 8n) | BigInt(byte), 0n) };
}

/** Returns the canonical form, which for IPv6 is that of RFC 5952. A value that is too large wraps around. */
export function formatIp({ family, value }: IpAddress): string {
  const bytes: number[] = [];
  for (let shift = bitsOfFamily(family) - 8; shift >= 0; shift -= 8)
    bytes.push(Number((value >> BigInt(shift)) & 0xffn));
  return ipaddr.fromByteArray(bytes).toString();
}

/** Returns undefined if the text is not a CIDR range as the Kubernetes API defines it. */
export function parseCidr(text: string): Cidr | undefined {
  const cidr = parseLooseCidr(text);
  return cidr && !text.includes('%') && text === `${cidr.address}/${cidr.bits}` ? cidr : undefined;
}

/**
 * Like {@link parseCidr}, for configuration. It also accepts a zone and leading zeros in the length, and ignores what
 * follows a second slash.
 */
export function parseLooseCidr(text: string): Cidr | undefined {
  const [address = '', length = ''] = text.split('/');
  const family = isIP(address) as 0 | 4 | 6;
  if (family === 0 || !/^\d{1,3}$/.test(length) || Number(length) > bitsOfFamily(family)) return undefined;
  return { address, bits: Number(length), family };
}

/**
 * Returns the address `offset` after the one that a range is written with: 10 gives `10.96.0.10` in `10.96.0.0/16`, and
 * `fd00:1::a` in `fd00:1::/108`.
 * @throws RangeError if the range does not begin with an IP address
 */
export function addressAt(range: string, offset: number): string {
  const base = parseIp(range.split('/')[0]!);
  if (!base) throw new RangeError(`"${range}" is not an IP range`);
  return formatIp({ family: base.family, value: base.value + BigInt(offset) });
}
