/**
 * The Service, policy, nftables, DNS and BGP metrics on the agent's `/metrics`. Some use the names of the equivalent
 * kube-proxy and CoreDNS metrics.
 */
import { MetricsRegistry } from '../../lib/metrics/registry.ts';
import type { NetworkView } from '../../network/view.ts';

/** The same buckets as kube-proxy: doubling from 1 ms to about 16 s. */
const syncBuckets = Array.from({ length: 15 }, (_, i) => 0.001 * 2 ** i);

export interface NetworkMetricsSources {
  readonly view: NetworkView;
  /** The number of NetworkPolicies that this node knows. */
  policyCount(): number;
  dnsAnswers(): Readonly<Record<string, number>>;
  dnsResponses(): Iterable<readonly [rcode: string, count: number]>;
  dnsRequests(): Iterable<readonly [protocol: string, count: number]>;
  /** Packets that policies dropped, by direction. */
  drops(): Promise<ReadonlyMap<string, number>>;
  routers?(): Iterable<readonly [address: string, isUp: boolean]>;
  /** The number of addresses that this node offers to the routers, even while no BGP session is up. */
  routedAddresses?(): number;
}

export class NetworkMetrics {
  readonly #registry = new MetricsRegistry();
  readonly #sources: NetworkMetricsSources;
  readonly #syncs;
  readonly #policySyncs;
  readonly #lastSync;
  readonly #failures;
  readonly #repairs;
  #drops: ReadonlyMap<string, number> = new Map();

  constructor(sources: NetworkMetricsSources) {
    const { view } = sources;
    const registry = this.#registry;
    this.#sources = sources;
    this.#syncs = registry.histogram({
      name: 'kubeproxy_sync_proxy_rules_duration_seconds',
      help: 'SyncProxyRules latency in seconds',
      buckets: syncBuckets,
    });
    this.#lastSync = registry.gauge({
      name: 'kubeproxy_sync_proxy_rules_last_timestamp_seconds',
      help: 'The last time proxy rules were successfully synced',
    });
    this.#failures = registry.counter({
      name: 'trimast_nftables_sync_failures_total',
      help: 'nftables transactions that failed, by table',
      labels: ['table'],
    });
    this.#repairs = registry.counter({
      name: 'trimast_nftables_repairs_total',
      help: 'Repairs of nftables tables after an external change, by table',
      labels: ['table'],
    });
    this.#policySyncs = registry.histogram({
      name: 'trimast_network_policy_sync_duration_seconds',
      help: 'Time from a change of policies, pods or namespaces until the kernel has the new rules',
      buckets: syncBuckets,
    });
    const services = registry.counter({
      name: 'kubeproxy_sync_proxy_rules_service_changes_total',
      help: 'Cumulative proxy rules Service changes',
    });
    const endpoints = registry.counter({
      name: 'kubeproxy_sync_proxy_rules_endpoint_changes_total',
      help: 'Cumulative proxy rules Endpoint changes',
    });
    view.subscribe((changes) => {
      for (const { resource } of changes)
        if (resource === 'services') services.with().add();
        else if (resource === 'endpointslices') endpoints.with().add();
    });
    this.#addSampled();
  }

  synced(ms: number): void {
    this.#syncs.with().observe(ms / 1_000);
    this.#lastSync.with().set(Date.now() / 1_000);
  }

  policiesSynced(ms: number): void {
    this.#policySyncs.with().observe(ms / 1_000);
  }

  failed(table: string): void {
    this.#failures.with(table).add();
  }

  repaired(table: string): void {
    this.#repairs.with(table).add();
  }

  async text(): Promise<string> {
    // If the drop counters cannot be read, the other metrics are still served.
    this.#drops = await this.#sources.drops().catch(() => new Map());
    return this.#registry.text();
  }

  #addSampled(): void {
    const {
      view,
      policyCount,
      dnsAnswers,
      dnsRequests,
      dnsResponses,
      routers = () => [],
      routedAddresses = () => 0,
    } = this.#sources;
    const gauge = (name: string, help: string, read: () => number) =>
      this.#registry.sampled({ name, help, type: 'gauge' }, () => [[[], read()]]);
    gauge('trimast_services', 'Services that this node knows', () => view.services.size);
    gauge('trimast_endpoints', 'Endpoints that this node knows', () => countEndpoints(view));
    gauge(
      'trimast_suspect_nodes',
      'Nodes suspected to be unreachable, which new Service connections avoid',
      () => view.suspects.size,
    );
    gauge('trimast_network_policies', 'NetworkPolicies that this node knows', policyCount);
    gauge('trimast_bgp_announced_addresses', 'Addresses that this node announces to BGP routers', routedAddresses);
    const isUp = {
      name: 'trimast_bgp_session_up',
      help: 'Whether this node has an established BGP session with the router',
      labels: ['router'],
    };
    this.#registry.sampled({ ...isUp, type: 'gauge' }, function* () {
      for (const [router, up] of routers()) yield [[router], up ? 1 : 0] as const;
    });
    const counter = (name: string, help: string, label: string, read: () => Iterable<readonly [string, number]>) =>
      this.#registry.sampled({ name, help, type: 'counter', labels: [label] }, function* () {
        for (const [value, count] of read()) yield [[value], count] as const;
      });
    const dropsHelp = 'Packets that NetworkPolicies dropped on this node';
    counter('trimast_network_policy_dropped_packets_total', dropsHelp, 'direction', () => this.#drops);
    counter('coredns_dns_requests_total', 'Counter of DNS requests made per protocol', 'proto', dnsRequests);
    counter('coredns_dns_responses_total', 'Counter of response status codes', 'rcode', dnsResponses);
    const kinds =
      'DNS queries by outcome, such as answered from the cluster zone, forwarded or answered from the cache';
    counter('trimast_dns_answers_total', kinds, 'kind', () => Object.entries(dnsAnswers()));
  }
}

function countEndpoints({ endpointSlices }: NetworkView): number {
  let count = 0;
  for (const { endpoints = [] } of endpointSlices.values()) count += endpoints?.length ?? 0;
  return count;
}
