import { expect, it } from 'vitest';
import { droppedPackets } from '../../network/policies/drops.ts';
import { NetworkView } from '../../network/view.ts';
import { NetworkMetrics } from './network-metrics.ts';

it('exports metrics for Services, policies, DNS, dropped packets and BGP', async () => {
  const view = new NetworkView();
  const metrics = new NetworkMetrics({
    view,
    policyCount: () => 2,
    dnsAnswers: () => ({ cluster: 7, cached: 1 }),
    dnsRequests: () => [['udp', 8]],
    dnsResponses: () => [['NOERROR', 8]],
    drops: async () => new Map([['ingress', 3]]),
    routers: () => [['192.0.2.1', true]],
    routedAddresses: () => 5,
  });
  const endpoints = ['10.0.0.1', '10.0.0.2'].map((address) => ({ addresses: [address] }));
  view.apply(
    [
      { resource: 'services', key: 'a/b', object: { metadata: { resourceVersion: '1' } } },
      { resource: 'endpointslices', key: 'a/c', object: { metadata: { resourceVersion: '1' }, endpoints } as object },
    ],
    1n,
  );
  view.setSuspects(['n1']);
  metrics.synced(3);
  metrics.failed('ip t');
  const lines = (await metrics.text()).split('\n');
  for (const line of [
    'kubeproxy_sync_proxy_rules_duration_seconds_bucket{le="0.002"} 0',
    'kubeproxy_sync_proxy_rules_duration_seconds_bucket{le="0.004"} 1',
    'kubeproxy_sync_proxy_rules_service_changes_total 1',
    'kubeproxy_sync_proxy_rules_endpoint_changes_total 1',
    'trimast_endpoints 2',
    'trimast_suspect_nodes 1',
    'trimast_network_policies 2',
    'trimast_network_policy_dropped_packets_total{direction="ingress"} 3',
    'trimast_nftables_sync_failures_total{table="ip t"} 1',
    'coredns_dns_requests_total{proto="udp"} 8',
    'coredns_dns_responses_total{rcode="NOERROR"} 8',
    'trimast_dns_answers_total{kind="cached"} 1',
    'trimast_bgp_session_up{router="192.0.2.1"} 1',
    'trimast_bgp_announced_addresses 5',
  ])
    expect(lines).toContain(line);
});

it("reads the dropped packet counts from the policies' drop chains", () => {
  const rule = (chain: string, packets: number) => ({
    rule: { chain, expr: [{ counter: { packets, bytes: 1 } }, { drop: null }] },
  });
  const json = JSON.stringify({ nftables: [{ metainfo: {} }, rule('dropped-ingress', 4), rule('other', 9)] });
  expect([...droppedPackets(json, ['ingress', 'egress'])]).toEqual([['ingress', 4]]);
});
