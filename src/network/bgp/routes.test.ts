import { expect, it } from 'vitest';
import type { Node, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { announcedAddresses, routedAddresses, routedHolder } from './routes.ts';

const service = (name: string, policy: 'Cluster' | 'Local', holder = routedHolder): Service => ({
  metadata: { namespace: 'a', name, annotations: { 'trimast.io/announced-by': holder } },
  spec: { type: 'LoadBalancer', externalTrafficPolicy: policy },
  status: { loadBalancer: { ingress: [{ ip: `198.51.100.${name}` }] } },
});
const slice = (name: string, nodeName: string, ready = true): EndpointSlice => ({
  metadata: { namespace: 'a', labels: { 'kubernetes.io/service-name': name } },
  addressType: 'IPv4',
  endpoints: [{ addresses: ['10.0.0.1'], nodeName, conditions: { ready } }],
});

it('a node announces a BGP-routed Service that has a ready endpoint, which must be on that node with externalTrafficPolicy Local', () => {
  const services = [
    service('1', 'Cluster'),
    service('2', 'Local'),
    service('3', 'Local'),
    service('4', 'Cluster'),
    service('5', 'Cluster'),
    service('6', 'Cluster', 'n1'),
  ];
  const slices = [slice('1', 'n2'), slice('2', 'n1'), slice('3', 'n2'), slice('4', 'n1', false), slice('6', 'n1')];
  expect(routedAddresses(services, slices, 'n1')).toEqual(['198.51.100.1', '198.51.100.2']);
});

const ready: Node = { status: { conditions: [{ type: 'Ready', status: 'True' }] } };
const cordoned: Node = { ...ready, spec: { unschedulable: true } };
const excluded: Node = {
  ...ready,
  metadata: { labels: { 'node.kubernetes.io/exclude-from-external-load-balancers': '' } },
};

it.each<[string, Node, Node, string]>([
  ['that is in service announces every address', ready, ready, '123'],
  ['that is excluded announces nothing', excluded, excluded, ''],
  ['that is cordoned keeps the addresses that only it serves', cordoned, ready, '3'],
  ['that is cordoned keeps all its addresses if every node is cordoned', cordoned, cordoned, '123'],
  ['that is cordoned keeps all its addresses if the other node is excluded', cordoned, excluded, '123'],
  ['that is cordoned keeps all its addresses if the other node is not ready', cordoned, {}, '123'],
])('a node %s', (_, own, other, expected) => {
  const keyed = <T>(...all: T[]) => new Map(all.map((one, index) => [`n${index + 1}`, one]));
  const cluster = {
    services: keyed(service('1', 'Cluster'), service('2', 'Local'), service('3', 'Local')),
    endpointSlices: keyed(slice('1', 'n1'), slice('2', 'n1'), slice('2', 'n2'), slice('3', 'n1')),
    nodes: keyed(own, other),
  };
  const addresses = announcedAddresses(cluster, [{ address: '192.0.2.1', asn: 1 }], 'n1');
  expect(addresses.map((address) => address.at(-1)).join('')).toBe(expected);
});
