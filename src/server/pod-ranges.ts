/** Checks `network.additionalPodCidrs` against the other network settings and the reserved address ranges. Pure. */
import { mergeRanges } from '../network/firewall/merge-ranges.ts';
import { isIPv6Range, rangesOverlap } from '../network/range.ts';
import type { MasterConfig } from './config.ts';

const nodeMaskSizeIPv6 = 64;
/** Loopback, link-local and multicast addresses, and others that are not routed. */
const unusable = ['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', '::/8', 'fe80::/10', 'ff00::/8'];

export function additionalRangeProblem(network: MasterConfig['network']): string | undefined {
  const { podCidr, serviceCidr, nodeCidrMaskSize, additionalPodCidrs = [] } = network;
  const listOf = (ranges: string) => ranges.split(',').map((range) => range.trim());
  const taken = [
    ...listOf(podCidr).map((range) => ({ range, what: 'pod' })),
    ...listOf(serviceCidr).map((range) => ({ range, what: 'Service' })),
    ...unusable.map((range) => ({ range, what: 'reserved' })),
  ];
  for (const range of additionalPodCidrs) {
    if (mergeRanges([range]).length === 0)
      return `contains ${JSON.stringify(range)}, but each entry must be a CIDR range without host bits, such as 10.144.0.0/12`;
    if (!listOf(podCidr).some((one) => isIPv6Range(one) === isIPv6Range(range)))
      return `contains ${range}, but network.podCidr has no range of that IP family`;
    const nodeMaskSize = isIPv6Range(range) ? nodeMaskSizeIPv6 : nodeCidrMaskSize;
    if (Number(range.split('/')[1]) > nodeMaskSize)
      return `contains ${range}, which is too small: one node needs a /${nodeMaskSize}`;
    const other = taken.find((one) => rangesOverlap(one.range, range));
    if (other) return `contains ${range}, which overlaps the ${other.what} range ${other.range}`;
    taken.push({ range, what: 'pod' });
  }
  return undefined;
}
