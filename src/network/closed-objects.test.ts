import { expect, test } from 'vitest';
import type { Service } from '../api/generated/types/core-v1.ts';
import type { NetworkPolicy } from '../api/generated/types/networking-v1.ts';
import type { Table } from './nftables/index.ts';
import { PolicyPlanner, policyPod } from './policies/planner.ts';
import { ServicePlanner } from './services/planner.ts';

/** Expands `jump` and `goto`, and returns the rules that a packet reaches from `rule`. */
function reached(table: Table, rule: string): readonly string[] {
  const chain = /^(?:jump|goto) (\S+)$/.exec(rule)?.[1];
  return chain ? table.chains.get(chain)!.rules.flatMap((next) => reached(table, next)) : [rule];
}

test.each([
  ['the kernel refuses', '192.0.2.0/24', 'no'],
  ['has an invalid CIDR', 'office', undefined],
])('a policy that %s isolates a new pod in both directions and families', (_, cidr, refusal) => {
  const metadata = { namespace: 'a', name: 'one' };
  const object: NetworkPolicy = { metadata, spec: { ingress: [{}], egress: [{}, { to: [{ ipBlock: { cidr } }] }] } };
  const planner = new PolicyPlanner('n1');
  planner.apply([{ resource: 'networkpolicies', key: 'a/one', old: undefined, object }]);
  const status = { podIPs: [{ ip: '10.1.0.1' }, { ip: 'fd00::1' }] };
  planner.addEarly(policyPod({ metadata, spec: { nodeName: 'n1', containers: [] }, status }));
  const table = planner.plan(() => refusal);
  for (const map of ['ingress-4', 'ingress-6', 'egress-4', 'egress-6'])
    expect([...table.sets.get(map)!.elements.values()].flatMap((rule) => reached(table, rule))).toEqual([
      'counter drop',
    ]);
});

test('an oversize Service that belongs to another proxy gets no rules', () => {
  const many = <T>(make: (index: number) => T) => Array.from({ length: 2_000 }, (_, index) => make(index + 1));
  const service: Service = {
    metadata: { namespace: 'a', name: 'one', labels: { 'service.kubernetes.io/service-proxy-name': 'other' } },
    spec: {
      clusterIP: '10.96.0.9',
      ports: many((port) => ({ port })),
      externalIPs: many((index) => `198.18.${index >> 8}.${index & 255}`),
    },
  };
  const planner = new ServicePlanner();
  planner.serviceChanged('a/one');
  expect(planner.plan({ services: new Map([['a/one', service]]), endpointSlices: new Map() }).tables).toEqual([]);
});
