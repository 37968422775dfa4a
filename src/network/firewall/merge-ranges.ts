/**
 * Joins adjacent CIDR ranges, so that thousands of nodes need few rules. The result covers the same addresses. Pure.
 */
import { isIP, SocketAddress } from 'node:net';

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
  const family = isIP(address);
  if (family === 0) return [];
  const bits = bitsOf(address);
  const length = Number(digits);
  if (length > bits.length || bits.includes('1', length)) return [];
  const base = new SocketAddress({ address, family: family === 4 ? 'ipv4' : 'ipv6' }).address;
  return [{ base, prefix: family + bits.slice(0, length) }];
}

function bitsOf(address: string): string {
  const binary = (text: string, radix: number, width: number) =>
    (text.match(/\w+/g) ?? []).map((part) => Number.parseInt(part, radix).toString(2).padStart(width, '0')).join('');
  if (!address.includes(':')) return binary(address, 10, 8);
  const [head = '', tail = ''] = address.split('::').map((half) => binary(half, 16, 16));
  return head.padEnd(128 - tail.length, '0') + tail;
}
