import { expect, test } from 'vitest';
import type { BgpConfig } from '../network/bgp/config.ts';
import type { MasterConfig } from './config.ts';
import { resolveMasterConfig, splitAddress } from './load-config.ts';

const valid: MasterConfig = {
  name: 'master-1',
  clusterId: 'c',
  memberId: 1,
  dataDir: 'data',
  members: [
    { id: 1, name: 'master-1', apiAddress: '10.0.0.1:1', grpcAddress: '10.0.0.1:2', raftAddress: '10.0.0.1:3' },
  ],
  tls: { caFile: 'ca.crt', certFile: '/abs/m.crt', keyFile: 'm.key' },
  serviceAccountKeyFile: 'sa.key',
  network: {
    podCidr: '10.128.0.0/16',
    nodeCidrMaskSize: 24,
    serviceCidr: '10.96.0.0/16',
    clusterDomain: 'cluster.local',
  },
};
const network = (change: Partial<MasterConfig['network']>) => ({ network: { ...valid.network, ...change } });
const bgp = (change: Partial<BgpConfig>, loadBalancerPools = ['198.51.100.0/24']) =>
  network({ loadBalancerPools, bgp: { asn: 64_512, peers: [{ address: '10.0.0.9', asn: 64_513 }], ...change } });
const load = (change: Partial<MasterConfig>) => resolveMasterConfig({ ...valid, ...change }, '/etc/trimast', 'f.json');

test('relative paths are relative to the file', () => {
  expect(load({}).tls).toEqual({
    caFile: '/etc/trimast/ca.crt',
    certFile: '/abs/m.crt',
    keyFile: '/etc/trimast/m.key',
  });
});

test.each<[Partial<MasterConfig>, string]>([
  [{ memberId: 2 }, 'f.json: memberId is 2, which is not the id of any of the members'],
  [
    { members: [...valid.members, ...valid.members] },
    'f.json: members[1].id is 1, which is already the id of another member',
  ],
  [
    { members: [{ ...valid.members[0]!, apiAddress: 'x' }] },
    'f.json: members[0].apiAddress must be HOST:PORT, but is "x"',
  ],
  [{ lifelinePort: 'abc' as never }, 'f.json: lifelinePort is "abc", but must be a port'],
  [{ lifelinePort: 65_536 }, 'f.json: lifelinePort is 65536, but must be a port'],
  [{ found: 'yes' as never }, 'f.json: found must be true or false'],
  [{ found: true, join: true }, 'f.json: found and join are both true'],
  [{ dataDir: '' }, 'f.json: dataDir must be a non-empty string'],
  [network({ podCidr: '10.128.0.0' }), 'f.json: network.podCidr is "10.128.0.0", which is not a CIDR range'],
  [network({ serviceCidr: '10.128.4.0/24' }), 'serviceCidr 10.128.4.0/24 overlaps podCidr 10.128.0.0/16'],
  [network({ serviceCidr: '10.0.0.0/8' }), 'serviceCidr 10.0.0.0/8 overlaps podCidr 10.128.0.0/16'],
  [
    network({ podCidr: '10.128.0.0/16,fd00:1::/48', serviceCidr: '10.96.0.0/16,fd00:1:0:5::/112' }),
    'serviceCidr fd00:1:0:5::/112 overlaps podCidr fd00:1::/48',
  ],
  [network({ podCidr: '10.0.0.0/20' }), 'podCidr 10.0.0.0/20 contains the address of a master, 10.0.0.1'],
  [
    { apiServer: { mutatingAdmissionPolicies: 'yes' as never } },
    'f.json: apiServer: mutatingAdmissionPolicies must be true or false, but is "yes"',
  ],
  [network({ nodeCidrMaskSize: 12 }), "nodeCidrMaskSize is 12, but a node's range must fit into podCidr 10.128.0.0/16"],
  [bgp({ asn: 2 ** 32 }), 'f.json: network.bgp.asn is 4294967296, but must be a whole number from 1 to 4294967295'],
  [bgp({ peers: [] }), 'f.json: network.bgp.peers must list at least one router'],
  [
    bgp({ peers: [{ address: 'r1', asn: 1 }] }),
    'f.json: network.bgp.peers[0].address is "r1", which is not an IP address',
  ],
  [bgp({}, []), 'f.json: network.bgp requires at least one pool in network.loadBalancerPools'],
])('the error names the invalid field: %j', (change, message) => {
  expect(() => load(change)).toThrow(message);
});

test('members may have host names, and listen must be an IP address', () => {
  const named = { ...valid.members[0]!, apiAddress: 'm1.example:1', raftAddress: 'm1.example:3' };
  expect(load({ members: [named], listen: '::' })).toMatchObject({ members: [named], listen: '::' });
  expect(() => load({ listen: 'eth0' })).toThrow('f.json: listen is "eth0", but must be an IP address');
});

test('splitAddress takes IPv4, names and bracketed IPv6', () => {
  expect(splitAddress('a.b:80')).toEqual({ host: 'a.b', port: 80 });
  expect(splitAddress('[fd00::1]:443')).toEqual({ host: 'fd00::1', port: 443 });
  expect(() => splitAddress('fd00::1:443')).toThrow('HOST:PORT');
});

test('disable accepts known component names and rejects unknown ones', () => {
  expect(load({ disable: ['scheduler', 'garbage-collector'] }).disable).toEqual(['scheduler', 'garbage-collector']);
  expect(() => load({ disable: ['shceduler'] })).toThrow('f.json: disable contains "shceduler", which is not one of ');
});
