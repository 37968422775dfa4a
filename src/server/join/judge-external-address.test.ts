import { expect, test } from 'vitest';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { type AddressUsers, type ExternalClaim, externalClaimProblem } from './judge-external-address.ts';
import { masterMember } from './machine-ports.ts';

const node = (name: string, number: number, ready: string): Node => ({
  metadata: { name },
  status: {
    conditions: [{ type: 'Ready', status: ready }],
    addresses: [
      { type: 'InternalIP', address: `10.0.0.${number}` },
      { type: 'ExternalIP', address: `203.0.113.${number}` },
    ],
  },
});
const users: AddressUsers = {
  network: {
    ...{ podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16,fd00:96::/112', virtualAddress: '10.0.0.100' },
    ...{ clusterDomain: 'c', nodeCidrMaskSize: 24 },
  },
  masters: [{ ...masterMember(1, 'm1', '10.0.0.11'), etcdAddress: '', externalAddress: '203.0.113.11' }],
  nodes: [node('live', 21, 'True'), node('lost', 22, 'Unknown')],
};
const judge = (externalAddress: string, change: Partial<ExternalClaim>) =>
  externalClaimProblem({ name: 'new', address: '10.0.0.50', isMaster: false, externalAddress, ...change }, users);

test.each<[string, Partial<ExternalClaim>, string]>([
  ['10.0.0.11', {}, 'master m1'],
  ['203.0.113.11', { name: 'm1' }, 'master m1'],
  ['203.0.113.11', { isMaster: true }, 'master m1'],
  ['10.0.0.100', {}, 'the API'],
  ['fd00:96:0::a', {}, "the cluster's Services"],
  ['10.128.3.4', {}, "the cluster's pods"],
  ['203.0.113.21', {}, 'node live'],
  ['10.0.0.22', { isMaster: true }, 'node lost'],
])('the external address %s with %j belongs to %s', (address, change, owner) =>
  expect(judge(address, change)).toContain(`belongs to ${owner}`),
);

test.each<[string, Partial<ExternalClaim>]>([
  ['203.0.113.50', {}],
  ['203.0.113.22', {}],
  ['203.0.113.11', { name: 'm1', isMaster: true }],
  ['203.0.113.21', { address: '10.0.0.21', isMaster: true }],
])('the external address %s with %j is free', (address, change) => expect(judge(address, change)).toBeUndefined());
