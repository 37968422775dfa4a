import { expect, test } from 'vitest';
import { planNetwork } from './cluster-network.ts';

const host = { address: '192.0.2.11', subnets: ['192.0.2.11/24'], occupied: [] };
const old = {
  podCidr: '10.32.0.0/12',
  nodeCidrMaskSize: 26,
  serviceCidr: '10.8.0.0/20',
  clusterDomain: 'old.example',
  virtualAddress: '192.0.2.100',
  loadBalancerPools: ['198.51.100.0/28'],
  bgp: { asn: 65_001, peers: [{ address: '192.0.2.1', asn: 65_000 }] },
};

test('a restored cluster keeps every network setting that no option changes', () => {
  expect(planNetwork({}, host, old)).toEqual({ network: old });
  const changed = { virtualAddress: '192.0.2.101', clusterDomain: 'new.example' };
  expect(planNetwork(changed, host, old)).toEqual({ network: { ...old, ...changed } });
});

test.each([
  ['203.0.113.5', 'no subnet'],
  [host.address, 'own address'],
])(
  'a restored virtual address that cannot work on this host (%s) is left out with a note',
  (virtualAddress, reason) => {
    const { network, note } = planNetwork({}, host, { ...old, virtualAddress });
    expect(network).toEqual({ ...old, virtualAddress: undefined });
    expect(note).toContain(reason);
  },
);
