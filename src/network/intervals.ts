/**
 * Normalizes addresses and ranges for nftables rules. The API accepts overlapping ranges and spellings that `nft`
 * rejects, so rules are printed from parsed values and never from an object's text. Pure.
 */
import { isIPv4 } from 'node:net';
import { addressToBigint, bigintToAddress, canonicalAddress, type IpFamily } from '../api/meta/address-range.ts';
import { parseCidr, validIp } from '../api/meta/ip.ts';

/** Both ends are included. */
export type Interval = readonly [first: bigint, last: bigint];

/** Returns the address in a form that `nft` accepts, or undefined if the text is not an IP address. */
export function printedAddress(text: string): string | undefined {
  if (isIPv4(text)) return text;
  return validIp(text) === undefined ? canonicalAddress(text) : undefined;
}

/**
 * Returns the addresses of one family that the ranges cover, sorted and without overlaps.
 * @throws RangeError if a range is not in CIDR notation
 */
export function intervalsOf(ranges: readonly string[], family: IpFamily): Interval[] {
  const intervals = ranges.flatMap((range): Interval[] => {
    const cidr = parseCidr(range);
    if (!cidr) throw new RangeError(`${JSON.stringify(range)} is not a CIDR range`);
    if (`IPv${cidr.family}` !== family) return [];
    const hosts = (1n << BigInt(widthOf(family) - cidr.bits)) - 1n;
    const value = addressToBigint(cidr.address);
    return [[value & ~hosts, value | hosts]];
  });
  return union(intervals);
}

/** Merges intervals that touch or overlap. */
export function union(intervals: readonly Interval[]): Interval[] {
  const merged: [bigint, bigint][] = [];
  for (const [first, last] of intervals.toSorted(([a], [b]) => Number(a - b))) {
    const previous = merged.at(-1);
    if (!previous || first > previous[1] + 1n) merged.push([first, last]);
    else if (last > previous[1]) previous[1] = last;
  }
  return merged;
}

/** Removes `holes`, which must be sorted and disjoint, from an interval. */
export function subtract([first, last]: Interval, holes: readonly Interval[]): Interval[] {
  const left: Interval[] = [];
  let next = first;
  for (const [from, to] of holes) {
    if (to < next || from > last) continue;
    if (from > next) left.push([next, from - 1n]);
    next = to + 1n;
  }
  return next <= last ? [...left, [next, last]] : left;
}

/** Formats the right side of an nft match: one value, or a set of intervals. There must be at least one interval. */
export function printedIntervals(intervals: readonly Interval[], family: IpFamily): string {
  const texts = intervals.map(([first, last]) => {
    const address = bigintToAddress(first, family);
    const hosts = last - first;
    if (hosts === 0n) return address;
    const isPrefix = (hosts & (hosts + 1n)) === 0n && (first & hosts) === 0n;
    return isPrefix
      ? `${address}/${widthOf(family) - hosts.toString(2).length}`
      : `${address}-${bigintToAddress(last, family)}`;
  });
  return texts.length === 1 ? texts[0]! : `{ ${texts.join(', ')} }`;
}

function widthOf(family: IpFamily): number {
  return family === 'IPv4' ? 32 : 128;
}
