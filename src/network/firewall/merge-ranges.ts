/**
 * Joins adjacent CIDR ranges, so that thousands of nodes need few rules. The result covers the same addresses. Pure.
 */
import { SocketAddress } from 'node:net';
import { bitsOfFamily, parseIp } from '../../lib/net/ip-address.ts';

/** Invalid ranges, `/0` ranges and ranges with host bits set are omitted. */
export function mergeRanges(ranges: readonly string[]): string[] {
  const sorted = ranges.flatMap(parse).sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
  const merged: Range[] = [];
  for (let range of sorted) {
    if (merged.length > 0 && range.prefix.startsWith(merged.at(-1)!.prefix)) continue;
    while (merged.at(-1)?.prefix === `${range.prefix.slice(0, -1)}0`)
      range = { base: merged.pop()!.base, prefix: range.prefix.slice(0, -1) };
    merged.push(range);
  }
  return merged.map(({ base, prefix }) => `${base}/${prefix.length - 1}`);
}

interface Range {
  readonly base: string;
  /** The family digit (4 or 6) followed by the network bits in binary. */
  readonly prefix: string;
}

function parse(range: string): Range[] {
  const [, address = '', digits] = /^([\d.]+|[\da-f:]+)\/([1-9]\d*)$/i.exec(range) ?? [];
  const parsed = parseIp(address);
  if (!parsed) return [];
  const { family, value } = parsed;
  const bits = value.toString(2).padStart(bitsOfFamily(family), '0');
  const length = Number(digits);
  if (length > bits.length || bits.includes('1', length)) return [];
  const base = new SocketAddress({ address, family: family === 4 ? 'ipv4' : 'ipv6' }).address;
  return [{ base, prefix: family + bits.slice(0, length) }];
}
