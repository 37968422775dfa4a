/**
 * Tests nodes, routes and load balancers with the Python gRPC provider in examples/cloud, which simulates a cloud in a
 * directory.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Node, Service } from '../../src/api/generated/types/core-v1.ts';
import { installPythonClient } from '../compat/clients/tools.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const root = join(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-cloud-e2e-'));
const socket = join(folder, 'cloud.sock');
const python = installPythonClient(join(folder, 'venv'), 'grpcio', 'grpcio-tools');
const cluster = new Cluster();
const machines: Record<string, { ip: string; off?: boolean }> = {};
let provider: ChildProcess | undefined;

const read = <T>(name: string): T => {
  const file = join(folder, name);
  return existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : ({} as T);
};
const tell = () => writeFileSync(join(folder, 'machines.json'), JSON.stringify(machines));
const nodes = async () => (await cluster.json<{ items: Node[] }>('get nodes')).items;
const taintsOf = ({ spec }: Node) => (spec?.taints ?? []).map(({ key }) => key);
const patienceMs = 120_000;

afterAll(async () => {
  await cluster.destroy();
  provider?.kill();
  rmSync(folder, { recursive: true, force: true });
});

describe.skipIf('missing' in python)(`a provider in Python${'missing' in python ? ` (${python.missing})` : ''}`, () => {
  beforeAll(async () => {
    const program = [join(root, 'examples/cloud/provider.py'), `unix:${socket}`, join(root, 'proto'), folder];
    tell();
    provider = spawn('file' in python ? python.file : '', program, { stdio: 'inherit' });
    const agents = join(folder, 'agents.json');
    writeFileSync(agents, JSON.stringify({ cloudProvider: 'external' }));
    const shape = ['--masters', '1', '--workers', '1', '--hollow', '1', '--node-grace-seconds', '3'];
    await cluster.up(...shape, '--cloud-provider', `unix:${socket}`, '--agent-config', agents);
  });

  test('a Node is initialized once the cloud knows its machine', async () => {
    const waiting = await nodes();
    expect(waiting.map(taintsOf)).toEqual(
      waiting.map(() => expect.arrayContaining(['node.cloudprovider.kubernetes.io/uninitialized'])),
    );
    for (const { metadata, status } of waiting)
      machines[metadata!.name!] = { ip: status!.addresses!.find(({ type }) => type === 'InternalIP')!.address };
    tell();
    await waitFor('no taints', async () => (await nodes()).every((node) => taintsOf(node).length === 0), patienceMs);
    for (const { metadata, spec } of await nodes()) {
      expect(spec!.providerID).toBe(`folder://${metadata!.name}`);
      expect(metadata!.labels).toMatchObject({
        'topology.kubernetes.io/zone': 'here',
        'node.kubernetes.io/instance-type': 'folder',
      });
    }
  });

  test('each node has a route to its pods', async () => {
    const wanted = Object.fromEntries((await nodes()).map(({ metadata, spec }) => [spec!.podCIDR, metadata!.name]));
    await expect.poll(() => read('routes.json'), { timeout: patienceMs }).toEqual(wanted);
    await cluster.kubectl('wait node --all --for=condition=NetworkUnavailable=False --timeout=60s');
  });

  test('a Service gets a load balancer, which is deleted before the Service', async () => {
    await cluster.kubectl('create service loadbalancer web --tcp=80:8080');
    const service = await waitFor('an address', async () => {
      const found = await cluster.json<Service>('get service web');
      return found.status?.loadBalancer?.ingress ? found : undefined;
    });
    expect(service.status?.loadBalancer?.ingress).toMatchObject([{ ip: '203.0.113.1', ipMode: 'Proxy' }]);
    const balancer = { ip: '203.0.113.1', ports: { 80: service.spec!.ports![0]!.nodePort } };
    expect(read('balancers.json')).toMatchObject({ [service.metadata!.uid!]: balancer });
    await cluster.kubectl('delete service web --timeout=60s');
    expect(read('balancers.json')).toEqual({});
  });

  test('the Node of a stopped machine is kept, and the Node and route of a deleted machine are removed', async () => {
    machines['worker-1']!.off = true;
    tell();
    await cluster.must('kill', 'worker-1');
    const worker = async () => (await nodes()).find(({ metadata }) => metadata!.name === 'worker-1');
    await waitFor(
      'the taint of a machine that is off',
      async () => taintsOf((await worker())!).includes('node.cloudprovider.kubernetes.io/shutdown'),
      patienceMs,
    );
    delete machines['worker-1'];
    tell();
    await waitFor('the Node to go', async () => (await worker()) === undefined, patienceMs);
    const left = await nodes();
    const routes = Object.fromEntries(left.map(({ metadata, spec }) => [spec!.podCIDR, metadata!.name]));
    await expect.poll(() => read('routes.json'), { timeout: patienceMs }).toEqual(routes);
  });
});
