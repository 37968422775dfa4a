/**
 * The names and addresses by which clients reach the API. A node's certificate must not contain them: it is also a
 * server certificate from the cluster CA, so the node could pose as the API. Pure.
 */
import type { X509Certificate } from 'node:crypto';
import { formatAddress, maskAddress, parseAddress, parsePrefix } from '../../api/meta/address.ts';
import { rangeContains } from '../../network/range.ts';
import type { MemberAddresses } from '../cluster/member-record.ts';
import type { MasterConfig } from '../config.ts';
import { splitAddress } from '../load-config.ts';

export type ApiNetwork = Pick<MasterConfig['network'], 'serviceCidr' | 'clusterDomain' | 'virtualAddress'>;

type MasterHosts = MemberAddresses & { readonly externalAddress?: string | undefined };

export interface ApiEndpoints {
  readonly network: ApiNetwork;
  readonly apiNames: readonly string[];
  readonly masters: readonly MasterHosts[];
  /**
   * This master's certificate. It may have names that were given only to `pki issue-master`, such as a load balancer's.
   */
  readonly certificate: Pick<X509Certificate, 'checkHost' | 'checkIP'>;
}

const localRanges = ['127.0.0.0/8', '0.0.0.0/32', '::1/128', '::/128'];

/** Returns why a node may not use this name or one of these addresses, or undefined if it may. */
export function reservedProblem(name: string, addresses: readonly string[], api: ApiEndpoints): string | undefined {
  const owner = nameOwner(name, api);
  if (owner !== undefined) return `the name "${name}" belongs to ${owner}`;
  for (const address of addresses) {
    const holder = addressOwner(address, api);
    if (holder !== undefined) return `the address ${address} belongs to ${holder}`;
  }
  return undefined;
}

function nameOwner(name: string, { network, apiNames, masters, certificate }: ApiEndpoints): string | undefined {
  const isName = (other: string) => other.toLowerCase() === name;
  const master = masters.find((one) => [one.name, ...hostsOf(one)].some(isName));
  if (master) return `master ${master.name}`;
  if (isServiceName(name, network)) return "the cluster's Services";
  const isApi = name === 'localhost' || apiNames.some(isName) || certificate.checkHost(name, { wildcards: false });
  return isApi ? 'the API' : undefined;
}

function addressOwner(address: string, { network, apiNames, masters, certificate }: ApiEndpoints): string | undefined {
  const isAddress = (other: string | undefined) => isSameAddress(address, other);
  const master = masters.find((one) => hostsOf(one).some(isAddress));
  if (master) return `master ${master.name}`;
  if (serviceRanges(network).some((range) => rangeContains(range, address))) return "the cluster's Services";
  if (localRanges.some((range) => rangeContains(range, address))) return 'every host';
  return [network.virtualAddress, ...apiNames].some(isAddress) || certificate.checkIP(address) ? 'the API' : undefined;
}

/** Whether the name has the form of a Service's DNS name, such as `kubernetes.default` or one ending in `.svc`. */
export function isServiceName(name: string, { clusterDomain }: Pick<ApiNetwork, 'clusterDomain'>): boolean {
  return /^kubernetes(\.default)?$|\.svc$/.test(name) || name.endsWith(`.svc.${clusterDomain}`);
}

/** Whether this is a Service address of the API or the virtual IP. Not even a node on a master's host may have one. */
export function isSharedApiAddress(address: string, network: ApiNetwork): boolean {
  const services = serviceRanges(network).flatMap((range) => {
    const prefix = parsePrefix(range);
    const base = prefix && maskAddress(prefix.address, prefix.length);
    return base ? [formatAddress({ ...base, value: base.value + 1n })] : [];
  });
  return [network.virtualAddress, ...services].some((other) => isSameAddress(address, other));
}

/** Compares parsed addresses, because an IPv6 address has several spellings. */
export function isSameAddress(address: string, other: string | undefined): boolean {
  const [a, b] = [parseAddress(address), parseAddress(other ?? '')];
  return a !== undefined && a.family === b?.family && a.value === b.value;
}

function serviceRanges({ serviceCidr }: ApiNetwork): string[] {
  return serviceCidr.split(',').map((range) => range.trim());
}

export function hostsOf({ apiAddress, grpcAddress, raftAddress, etcdAddress, externalAddress }: MasterHosts): string[] {
  const hosts = [apiAddress, grpcAddress, raftAddress, etcdAddress].flatMap((one) =>
    one ? [splitAddress(one).host] : [],
  );
  return externalAddress === undefined ? hosts : [...hosts, externalAddress];
}
