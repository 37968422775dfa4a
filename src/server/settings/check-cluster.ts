/** Checks whether a change of settings conflicts with the cluster's addresses, nodes and Services. Pure. */
import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import { grantOf } from '../../api/kinds/service/node-load-balancer.ts';
import { isInPools, type Pool, parsePool } from '../../cloud/bare-metal/pools.ts';
import { holderAnnotation } from '../../cloud/bare-metal/provider.ts';
import { podRanges } from '../../network/pods/plan.ts';
import { allPodCidrs, rangeContains, rangesOverlap } from '../../network/range.ts';
import { isSameAddress } from '../certificates/reserved-names.ts';
import type { MasterConfig } from '../config.ts';

const maxNamed = 5;

export interface ClusterFacts {
  readonly current: MasterConfig;
  readonly next: MasterConfig;
  readonly masters: readonly { readonly name: string; readonly host: string }[];
  readonly nodes: readonly Node[];
  readonly services: readonly Service[];
  /** The ranges of all ServiceCIDR objects. */
  readonly serviceRanges?: readonly string[];
}

/**
 * Returns the problems that make the change invalid. Only changed values are checked, so an existing conflict does not
 * block unrelated changes.
 */
export function conflicts({ current, next, masters, nodes, serviceRanges = [] }: ClusterFacts): string[] {
  const ofNodes = nodes.flatMap(({ metadata, status }) =>
    [metadata!.name!, ...(status?.addresses ?? []).map(({ address }) => address)].map((host) => ({
      host,
      owner: `node ${metadata!.name}`,
    })),
  );
  const hosts = [...masters.map(({ name, host }) => ({ host, owner: `master ${name}` })), ...ofNodes];
  const ownerOf = (name: string) => hosts.find(({ host }) => host === name || isSameAddress(name, host))?.owner;
  const { virtualAddress, loadBalancerPools: pools = [], additionalPodCidrs: added = [], serviceCidr } = next.network;
  const ranges = `${allPodCidrs(next.network)},${serviceCidr}`.split(',').map((range) => range.trim());
  const problems: string[] = [];

  for (const text of pools.filter((pool) => !current.network.loadBalancerPools?.includes(pool))) {
    const pool = parsePool(text);
    const used = [...hosts, { host: virtualAddress ?? '', owner: 'the API' }].find(
      ({ host }) => isIP(host) !== 0 && isInPools([pool], host),
    );
    if (used) problems.push(`the pool ${text} contains ${used.host}, the address of ${used.owner}`);
    const range = ranges.find((one) => overlap(pool, parsePool(one)));
    if (range) problems.push(`the pool ${text} overlaps ${range}, which is a pod range or a Service range`);
  }
  const addedBefore = current.network.additionalPodCidrs ?? [];
  for (const range of added.filter((one) => !addedBefore.includes(one))) {
    const used = [...hosts, { host: virtualAddress ?? '', owner: 'the API' }].find(
      ({ host }) => isIP(host) !== 0 && rangeContains(range, host),
    );
    if (used) problems.push(`the pod range ${range} contains ${used.host}, the address of ${used.owner}`);
    const other = [...pools, ...serviceRanges].find((one) => overlap(parsePool(one), parsePool(range)));
    if (other)
      problems.push(`the pod range ${range} overlaps ${other}, which is a load balancer pool or a Service range`);
  }
  for (const range of addedBefore.filter((one) => !added.includes(one))) {
    const isLost = (own: string) => rangesOverlap(range, own) && !added.some((one) => rangesOverlap(one, own));
    const node = nodes.find((one) => podRanges(one).some(isLost));
    if (node)
      problems.push(
        `the pod range ${range} cannot be removed: node ${node.metadata!.name} uses ${podRanges(node).find(isLost)}`,
      );
  }
  if (virtualAddress !== undefined && virtualAddress !== current.network.virtualAddress) {
    const range = [...ranges, ...pools].find((one) => isInPools([parsePool(one)], virtualAddress));
    const owner = ownerOf(virtualAddress) ?? (range && `the range ${range}`);
    if (owner) problems.push(`the virtual address ${virtualAddress} belongs to ${owner}`);
  }
  for (const name of next.apiNames?.filter((one) => !current.apiNames?.includes(one)) ?? []) {
    // Refuses a node's name or address: the node has it in its own certificate, so it could pose as the API.
    const owner = ownerOf(name);
    if (owner?.startsWith('node ')) problems.push(`the API name ${name} belongs to ${owner}`);
  }
  return problems;
}

/**
 * Describes the main ways in which a valid change takes an address away from clients: the virtual IP, node load
 * balancers, and load balancer pools.
 */
export function disruptions({ current, next, services }: ClusterFacts): string[] {
  const [before, after] = [current.network, next.network];
  const found: string[] = [];
  const tell = (affected: readonly Service[], what: string) => {
    if (affected.length === 0) return;
    const names = affected.slice(0, maxNamed).map(({ metadata }) => `${metadata?.namespace}/${metadata?.name}`);
    const more = affected.length > maxNamed ? ` and ${affected.length - maxNamed} more` : '';
    found.push(`${what}: ${names.join(', ')}${more}`);
  };
  if (before.virtualAddress !== undefined && before.virtualAddress !== after.virtualAddress)
    found.push(`kubeconfigs, image names and DNS records with ${before.virtualAddress} would stop working`);
  if (before.nodeLoadBalancers && !after.nodeLoadBalancers)
    tell(services.filter(grantOf), "these Services would lose the nodes' addresses");
  if (!isDeepStrictEqual(before.loadBalancerPools, after.loadBalancerPools)) {
    const pools = (after.loadBalancerPools ?? []).map(parsePool);
    const isOutside = ({ metadata, status }: Service) =>
      metadata?.annotations?.[holderAnnotation] !== undefined &&
      status?.loadBalancer?.ingress?.some(({ ip }) => ip !== undefined && !isInPools(pools, ip));
    tell(services.filter(isOutside), 'these Services have addresses outside the new pools');
  }
  return found;
}

function overlap(a: Pool, b: Pool): boolean {
  return a.family === b.family && a.first < b.first + b.size && b.first < a.first + a.size;
}
