import { describe, expect, test } from 'vitest';
import type { MachineFacts } from './facts.ts';
import {
  chooseRanges,
  launcherProblem,
  machineProblem,
  type NetworkRequest,
  networkProblem,
  overlapProblem,
  portsProblem,
  presentProblem,
  rightsProblem,
  volumeToolsWarning,
} from './preflight-rules.ts';

const gib = 2 ** 30;
const good: MachineFacts = {
  platform: 'linux',
  isRoot: true,
  hostName: 'm1',
  addresses: [{ address: '10.0.0.11', device: 'eth0' }],
  occupied: ['10.0.0.0/24'],
  isMaster: false,
  isWorker: false,
  freeBytes: 20 * gib,
  stateDir: '/var/lib/trimast',
  missing: {},
};
const [master, worker, both] = [
  { master: true, worker: false },
  { master: false, worker: true },
  { master: true, worker: true },
];
const network: NetworkRequest = {
  podCidr: '10.128.0.0/16',
  serviceCidr: '10.96.0.0/16',
  address: '10.0.0.11',
  clusterDomain: 'cluster.local',
  virtualAddress: undefined,
  names: [],
};

const machine = (
  facts: Partial<MachineFacts>,
  roles = master,
  name = 'm1',
  address: string | undefined = '10.0.0.11',
) => machineProblem({ ...good, ...facts }, roles, name, address);
const net = (change: Partial<NetworkRequest>, occupied = good.occupied) =>
  networkProblem({ ...network, ...change }, occupied);

describe('setup problems are reported in one line', () => {
  test.each<[string, string | undefined, RegExp]>([
    ['a user other than root', rightsProblem({ platform: 'linux', isRoot: false }, 'init'), /sudo trimast init/],
    [
      'a platform other than Linux',
      rightsProblem({ platform: 'darwin', isRoot: true }, 'init'),
      /run Linux.*trimast up/,
    ],
    [
      'init on a master',
      presentProblem({ isMaster: true, isWorker: false }, master),
      /a master already.*trimast reset/,
    ],
    ['joining twice', presentProblem({ isMaster: false, isWorker: true }, worker), /a worker already.*trimast leave/],
    [
      'no e2fsprogs',
      volumeToolsWarning((program) => program !== 'mkfs.ext4'),
      /mkfs\.ext4: apt-get install e2fsprogs$/,
    ],
    [
      "another machine's address",
      machine({}, master, 'm1', '10.0.0.12'),
      /10\.0\.0\.12 is not an address.*has 10\.0\.0\.11.*--address/,
    ],
    ['no network', machineProblem({ ...good, addresses: [] }, master, 'm1', undefined), /connect it to a network/],
    ['a name with capitals', machine({}, worker, 'Worker_3'), /"Worker_3".*lower-case.*--name/],
    ['a full disk', machine({ freeBytes: gib }), /1\.0 GiB free.*2\.0 are needed: free some space/],
    ['too little disk space for both roles', machine({ freeBytes: 5 * gib }, both), /at least 6\.0 are needed/],
    [
      'a missing tool',
      machine({ missing: { runc: 'runc', nft: 'nftables' } }, worker),
      /apt-get install .*runc nftables/,
    ],
    [
      'a missing tool on RHEL',
      machine({ hasDnf: true, missing: { runc: 'runc', conntrack: 'conntrack', ip: 'iproute2' } }, worker),
      /dnf install runc conntrack-tools iproute$/,
    ],
    ['ports in use', portsProblem('10.0.0.11', [2379, 6443]), /ports 2379, 6443 of 10\.0\.0\.11 are in use.*ss -ltnp/],
    ['an invalid range', net({ podCidr: '10.128.0.0' }), /--pod-cidr.*not a CIDR range such as/],
    ['ranges that overlap', net({ serviceCidr: '10.128.4.0/24' }), /--service-cidr.*overlaps/],
    [
      "a range that contains the machine's address",
      net({ podCidr: '10.0.0.0/16' }),
      /--pod-cidr.*contains the address/,
    ],
    [
      'a range that is in use',
      net({ podCidr: '172.17.0.0/16' }, ['172.17.0.0/16']),
      /overlaps 172\.17\.0\.0\/16.*choose another/,
    ],
    ['an invalid domain', net({ clusterDomain: 'Cluster local' }), /--cluster-domain/],
    ['an invalid virtual address', net({ virtualAddress: 'auto' }), /--virtual-address "auto" is not an IP/],
    [
      "the machine's own address as the virtual address",
      net({ virtualAddress: '10.0.0.11' }),
      /this machine's own.*free one/,
    ],
    ['an invalid name for certificates', net({ names: ['api.example', 'a b'] }), /--san "a b"/],
  ])('%s', (_, problem, expected) => {
    expect(problem).toMatch(expected);
    expect(problem).not.toContain('\n');
  });

  test('a correctly prepared host has no problems', () => {
    expect(rightsProblem(good, 'init')).toBeUndefined();
    expect(presentProblem(good, both)).toBeUndefined();
    expect(machine({}, both)).toBeUndefined();
    expect(portsProblem('10.0.0.11', [])).toBeUndefined();
    expect(net({ virtualAddress: '10.0.0.10', names: ['api.example', '192.0.2.1'] })).toBeUndefined();
    // A master may become a worker, too.
    expect(presentProblem({ isMaster: true, isWorker: false }, worker)).toBeUndefined();
    // A master needs none of a worker's tools.
    expect(machine({ missing: { runc: 'runc' } }, master)).toBeUndefined();
  });
});

test('chooseRanges uses the requested ranges, else the defaults, else alternatives when the defaults are in use', () => {
  expect(chooseRanges([], {}, '10.0.0.1')).toEqual({ podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16' });
  expect(chooseRanges(['10.128.7.0/24', '10.0.0.0/8'], { serviceCidr: '10.9.0.0/16' }, '10.0.0.1')).toEqual({
    podCidr: '10.244.0.0/16',
    serviceCidr: '10.9.0.0/16',
  });
  expect(chooseRanges([], { podCidr: 'fd01::/48' }, 'fd00::1')).toEqual({
    podCidr: 'fd01::/48',
    serviceCidr: 'fd00:10:96::/112',
  });
});

test('launcherProblem rejects an installation in a temporary directory, which systemd would not see', () => {
  expect(launcherProblem('/tmp/trimast-0.2.0/trimast')).toMatch(/^trimast is installed in \/tmp, .* \/opt$/);
  expect(launcherProblem('/var/tmp/x/trimast')).toContain('/var/tmp');
  expect(launcherProblem('/opt/tmp/trimast')).toBeUndefined();
});

test("overlapProblem: refuses a network in the cluster's ranges, but not the cluster's own DNS address", () => {
  const ranges = { podCidr: '10.128.0.0/16', serviceCidr: '10.96.0.0/16' };
  expect(overlapProblem(ranges, ['10.128.0.2/20'])).toContain('pod range');
  expect(overlapProblem(ranges, ['10.96.0.10/24'])).toContain('Service range');
  expect(overlapProblem(ranges, ['10.96.0.10/32', '10.96.0.10'])).toBeUndefined();
});
