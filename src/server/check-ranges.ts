/**
 * Validates the CIDR ranges in a master's configuration. They must be well formed, must not overlap or contain a
 * master's address, and the IPv4 pod range must hold a node's range. Pure.
 */
import { isIPv4 } from 'node:net';
import { parseLooseCidr } from '../lib/net/ip-address.ts';
import { rangeContains, rangesOverlap } from '../network/range.ts';
import type { MasterConfig } from './config.ts';

/** Returns the first problem and the field to change, or undefined if the ranges are valid. */
export function rangeProblem(
  { podCidr, serviceCidr, nodeCidrMaskSize }: MasterConfig['network'],
  masters: readonly string[],
): { readonly field: string; readonly problem: string } | undefined {
  const named = [
    ...podCidr.split(',').map((range) => ({ field: 'podCidr', range: range.trim() })),
    ...serviceCidr.split(',').map((range) => ({ field: 'serviceCidr', range: range.trim() })),
  ];
  for (const { field, range } of named)
    if (!parseLooseCidr(range))
      return { field, problem: `is "${range}", which is not a CIDR range such as 10.128.0.0/16 or fd00:1::/64` };
  for (const [index, { field, range }] of named.entries()) {
    const other = named.slice(0, index).find((one) => rangesOverlap(one.range, range));
    if (other)
      return {
        field,
        problem: `${range} overlaps ${other.field} ${other.range}: choose ranges that have no address in common`,
      };
    const master = masters.find((address) => rangeContains(range, address));
    if (master)
      return {
        field,
        problem: `${range} contains the address of a master, ${master}: choose a range that contains no machine's address`,
      };
  }
  const pods = named.find(({ field, range }) => field === 'podCidr' && isIPv4(range.split('/')[0]!))?.range;
  if (pods && nodeCidrMaskSize < lengthOf(pods))
    return {
      field: 'nodeCidrMaskSize',
      problem: `is ${nodeCidrMaskSize}, but a node's range must fit into podCidr ${pods}`,
    };
  return undefined;
}

function lengthOf(range: string): number {
  return Number(range.split('/')[1]);
}
