/** Builds a pod's resolv.conf from its `dnsPolicy` and `dnsConfig`, within the limits of resolvers. Pure. */
import { asOneLine } from '../../api/kinds/pod/validate-names-in-files.ts';
import type { DnsConfig } from '../runtime/runtime.ts';
import type { WantedPod } from './types.ts';

export interface DnsContext {
  readonly clusterDns: readonly string[];
  readonly clusterDomain: string;
  /**
   * The node's own resolver configuration. Pods that do not use the cluster DNS inherit it, unless their policy is
   * `None`. Those that use the cluster DNS get only its search list.
   */
  readonly hostDns: DnsConfig;
}

/**
 * The same limits as kubelet. The C library reads at most three servers, and can abort the program on a longer domain
 * name.
 */
const limits = { servers: 3, searches: 32, searchLineLength: 2_048, domainLength: 253 };

export interface PodDns {
  readonly config: DnsConfig;
  /** Event messages about the entries that were omitted. */
  readonly omissions: readonly string[];
}

export function podDns(pod: WantedPod, context: DnsContext): PodDns {
  const all = wantedDns(pod, context);
  const wanted = { ...all, searches: all.searches.flatMap(asOneLine), options: all.options.flatMap(asOneLine) };
  const servers = wanted.servers.slice(0, limits.servers);
  const searches = fittingSearches(wanted.searches);
  const omissions = [...all.searches, ...all.options]
    .filter((text) => asOneLine(text).length === 0)
    .map((text) => `${JSON.stringify(text)} has been omitted from resolv.conf: it contains control characters`);
  if (servers.length < wanted.servers.length)
    omissions.push(
      `Nameserver limits were exceeded, some nameservers have been omitted, the applied nameserver line is: ${servers.join(' ')}`,
    );
  if (searches.length < wanted.searches.length)
    omissions.push(
      `Search Line limits were exceeded, some search paths have been omitted, the applied search line is: ${searches.join(' ')}`,
    );
  return { config: { ...wanted, servers, searches }, omissions };
}

function fittingSearches(wanted: readonly string[]): string[] {
  const fitting = wanted.slice(0, limits.searches).filter((domain) => domain.length <= limits.domainLength);
  while (fitting.join(' ').length > limits.searchLineLength) fitting.pop();
  return fitting;
}

/** ClusterFirst without a cluster DNS behaves like Default, as in Kubernetes. */
function wantedDns(pod: WantedPod, context: DnsContext): DnsConfig {
  const policy = pod.spec.dnsPolicy ?? 'ClusterFirst';
  const { hostDns, clusterDomain } = context;
  const useCluster =
    context.clusterDns.length > 0 &&
    (policy === 'ClusterFirstWithHostNet' || (policy === 'ClusterFirst' && !pod.spec.hostNetwork));
  let dns: DnsConfig = hostDns;
  if (policy === 'None') dns = { servers: [], searches: [], options: [] };
  else if (useCluster) {
    const own = [`${pod.metadata.namespace}.svc.${clusterDomain}`, `svc.${clusterDomain}`, clusterDomain];
    dns = { servers: context.clusterDns, searches: [...own, ...hostDns.searches], options: ['ndots:5'] };
  }
  const extra = pod.spec.dnsConfig;
  if (!extra) return dns;
  const options = (extra.options ?? []).map(({ name, value }) =>
    value === undefined ? `${name}` : `${name}:${value}`,
  );
  const named = new Set((extra.options ?? []).map(({ name }) => name));
  return {
    servers: [...new Set([...dns.servers, ...(extra.nameservers ?? [])])],
    searches: [...new Set([...dns.searches, ...(extra.searches ?? [])])],
    options: [...dns.options.filter((option) => !named.has(option.split(':')[0])), ...options],
  };
}

/** Parses the `nameserver`, `search` and `options` lines of a resolv.conf. */
export function parseResolvConf(text: string): DnsConfig {
  const servers: string[] = [];
  let searches: string[] = [];
  let options: string[] = [];
  for (const line of text.split('\n')) {
    const [keyword, ...values] = line.trim().split(/\s+/);
    if (keyword === 'nameserver' && values[0] !== undefined) servers.push(values[0]);
    if (keyword === 'search') searches = values;
    if (keyword === 'options') options = values;
  }
  return { servers, searches, options };
}
