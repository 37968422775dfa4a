import { expect, test } from 'vitest';
import { defaultTlsPolicy } from '../../lib/tls/server-policy.ts';
import { masterMember } from '../../server/join/machine-ports.ts';
import { resolveMasterConfig } from '../../server/load-config.ts';
import { MachinePaths } from './machine-paths.ts';
import { renderFounder, renderMachineContainerd, renderWorker } from './render-machine.ts';
import { renderUnit, serviceNames, unitName } from './systemd-units.ts';

const examples = '../../../examples/systemd';
const paths = new MachinePaths();
/** Formats JSON as a person would, with short lists on one line. */
const json = (value: object) =>
  `${JSON.stringify(value, undefined, 2).replace(/\[\s+("[^\]{}]*")\s+\]/g, (_, items: string) => `[${items.replace(/\s+/g, ' ')}]`)}\n`;
const network = {
  podCidr: '10.128.0.0/16',
  nodeCidrMaskSize: 24,
  serviceCidr: '10.96.0.0/16',
  clusterDomain: 'cluster.local',
};

test('the example files match what init and join write', async () => {
  const founder = renderFounder(paths, {
    clusterId: 'a1b2c3',
    name: 'master-1',
    address: '10.0.0.11',
    network,
    listen: '::',
  });
  expect(resolveMasterConfig(founder, paths.configDir, 'master.json')).toMatchObject({ found: true });
  const { found: _, ...formed } = founder;
  const members = [1, 2, 3].map((id) => masterMember(id, `master-${id}`, `10.0.0.1${id}`));
  const master = { ...formed, join: true, members, tlsPolicy: defaultTlsPolicy, user: 'trimast' as const };
  expect(resolveMasterConfig(master, paths.configDir, 'master.json')).toEqual(master);
  const worker = renderWorker(paths, {
    name: 'worker-1',
    address: '10.0.0.21',
    moreAddresses: [],
    masters: members.map(({ grpcAddress }) => grpcAddress),
    clusterDomain: network.clusterDomain,
    clusterDns: ['10.96.0.10'],
    settings: { tlsPolicy: defaultTlsPolicy },
  });
  await expect(json(master)).toMatchFileSnapshot(`${examples}/master.json`);
  await expect(json(worker)).toMatchFileSnapshot(`${examples}/agent.json`);
  await expect(renderMachineContainerd(paths, '/usr/lib/cni')).toMatchFileSnapshot(`${examples}/containerd.toml`);
  for (const service of serviceNames) {
    const unit = renderUnit(
      service,
      paths,
      { trimast: '/opt/trimast/trimast', containerd: '/usr/bin/containerd' },
      { capabilities: [] },
    );
    await expect(unit).toMatchFileSnapshot(`${examples}/${unitName(service)}`);
  }
});

test('the first master of a restore cannot bootstrap an empty cluster before the state is in place', () => {
  const request = { clusterId: 'a1b2c3', name: 'master-1', address: '10.0.0.11', network, listen: '::' };
  const config = renderFounder(paths, { ...request, isRestore: true });
  expect(resolveMasterConfig(config, paths.configDir, 'master.json')).toMatchObject({ found: false });
});
