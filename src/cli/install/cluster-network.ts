/**
 * The network settings of a cluster that `init` creates: the options, else those of the restored cluster, else
 * defaults. Pure.
 */
import { rangeContains } from '../../network/range.ts';
import type { MasterConfig } from '../../server/config.ts';
import { chooseRanges, nodeMaskSize } from './preflight-rules.ts';

type Network = MasterConfig['network'];

export interface NetworkOptions {
  readonly podCidr?: string | undefined;
  readonly serviceCidr?: string | undefined;
  readonly clusterDomain?: string | undefined;
  readonly virtualAddress?: string | undefined;
  readonly encryptPodTraffic?: boolean | undefined;
}

export interface HostNetwork {
  readonly address: string;
  /** The subnets of all of the host's interfaces. */
  readonly subnets: readonly string[];
  /** The IPv4 ranges that the host's addresses and routes cover. */
  readonly occupied: readonly string[];
}

export interface PlannedNetwork {
  readonly network: Network;
  /** Which setting of the restored cluster was left out, and why. */
  readonly note?: string;
}

export function planNetwork(options: NetworkOptions, host: HostNetwork, old: Partial<Network> = {}): PlannedNetwork {
  const { virtualAddress: oldAddress, ...kept } = old;
  const { podCidr = old.podCidr, serviceCidr = old.serviceCidr } = options;
  const problem = oldAddress !== undefined && options.virtualAddress === undefined && unusable(oldAddress, host);
  const virtualAddress = options.virtualAddress ?? (problem ? undefined : oldAddress);
  const network: Network = {
    ...kept,
    ...chooseRanges(host.occupied, { podCidr, serviceCidr }, host.address),
    nodeCidrMaskSize: old.nodeCidrMaskSize ?? nodeMaskSize.ipv4,
    clusterDomain: options.clusterDomain ?? old.clusterDomain ?? 'cluster.local',
    ...(virtualAddress !== undefined && { virtualAddress }),
    ...(options.encryptPodTraffic && { encryption: 'wireguard' }),
  };
  if (!problem) return { network };
  return { network, note: `the virtual address ${oldAddress} is left out: ${problem}. --virtual-address sets another` };
}

function unusable(virtualAddress: string, { address, subnets }: HostNetwork): string | undefined {
  if (virtualAddress === address) return "it is this host's own address";
  return subnets.some((subnet) => rangeContains(subnet, virtualAddress))
    ? undefined
    : 'it is in no subnet of this host';
}
