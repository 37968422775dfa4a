/** Runs the example provider from docs/integrate/clouds.md as a separate process, and calls it over its socket. */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { CloudService, Part } from '../../gen/trimast/cloud/v1/cloud_pb.ts';
import { addService, type ServiceHandlers } from '../../lib/grpc/service.ts';
import type { CloudProvider } from '../provider.ts';
import { RemoteCloud } from './provider.ts';

const root = resolve(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-cloud-'));
const socket = join(folder, 'cloud.sock');
const inventory = join(folder, 'machines.json');
const noTls = { caFile: '', certFile: '', keyFile: '' };
let program: ChildProcess;
let cloud: RemoteCloud;
let provider: CloudProvider;

beforeAll(async () => {
  const page = readFileSync(join(root, 'docs/integrate/clouds.md'), 'utf8');
  const code = /```js\n(.*?)```/s.exec(page)![1]!;
  expect(code.split('\n').length).toBeLessThan(60);
  const require = createRequire(join(root, 'node_modules/@grpc/grpc-js/package.json'));
  const file = join(folder, 'provider.mjs');
  writeFileSync(
    file,
    code.replace(/'(@grpc\/[^']+)'/g, (_, name) => `'${require.resolve(name)}'`),
  );
  const machines = {
    a: { id: '1', zone: 'z', ip: '192.0.2.1' },
    b: { id: '2', zone: 'z', ip: '192.0.2.2', off: true },
  };
  writeFileSync(inventory, JSON.stringify(machines));
  const proto = join(root, 'proto/trimast/cloud/v1/cloud.proto');
  program = spawn(process.execPath, [file, socket, proto, inventory], { stdio: 'inherit' });
  await vi.waitFor(() => expect(existsSync(socket)).toBe(true), 60_000);
  cloud = new RemoteCloud({ address: `unix:${socket}`, tls: noTls });
  provider = await cloud.describe();
});

afterAll(() => {
  cloud?.close();
  program?.kill();
  rmSync(folder, { recursive: true });
});

test('the provider reports its name and capabilities', () => {
  const { name, machines, routes, loadBalancers } = provider;
  expect([name, machines !== undefined, routes, loadBalancers]).toEqual(['inventory', true, undefined, undefined]);
});

test("the provider reports machines as running, off or gone, and a running machine's provider ID, zone and addresses", async () => {
  const machines = await provider.machines!.get([{ name: 'a' }, { name: 'b' }, { name: 'c' }]);
  expect(machines.map(({ node, state }) => `${node} ${state}`)).toEqual(['a running', 'b off', 'c gone']);
  const addresses = [{ type: 'InternalIP', address: '192.0.2.1' }];
  expect(machines[0]).toMatchObject({ providerId: 'inventory://1', zone: 'z', addresses });
});

test('an error that the provider returns is permanent, and an unreachable provider gives a transient error', async () => {
  writeFileSync(inventory, 'nonsense');
  await expect(provider.machines!.get([{ name: 'a' }])).rejects.toMatchObject({ name: 'CloudError', isPassing: false });
  const nobody = new RemoteCloud({ address: `unix:${socket}.not`, tls: noTls });
  await expect(nobody.describe()).rejects.toMatchObject({ name: 'CloudError', isPassing: true });
  nobody.close();
});

test('forwards the calls that list, grow and shrink node groups', async () => {
  const groupsSocket = join(folder, 'groups.sock');
  const asked: object[] = [];
  const group = { id: 'pool', minSize: 1, maxSize: 9, size: 2, providerIds: ['c://1'], allocatable: { cpu: '4' } };
  const taints = [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }];
  const server = new grpc.Server();
  addService(server, CloudService, {
    describe: (_, answer) => answer(null, { name: 'c', parts: [Part.NODE_GROUPS] }),
    listNodeGroups: ({ request: { page } }, answer) =>
      answer(null, page === '' ? { groups: [{ ...group, taints }], nextPage: 'more' } : {}),
    growNodeGroup({ request: { group: id, size } }, answer) {
      asked.push({ id, size });
      answer(null, {});
    },
    removeMachine({ request: { group: id, providerId } }, answer) {
      asked.push({ id, providerId });
      answer(null, {});
    },
  } as ServiceHandlers<typeof CloudService>);
  await new Promise<void>((resolve, reject) => {
    const end = (error: Error | null) => (error ? reject(error) : resolve());
    server.bindAsync(`unix:${groupsSocket}`, grpc.ServerCredentials.createInsecure(), end);
  });
  const remote = new RemoteCloud({ address: `unix:${groupsSocket}`, tls: noTls });
  const { nodeGroups } = await remote.describe();
  const { groups, nextPage } = await nodeGroups!.list();
  expect(groups).toMatchObject([{ ...group, taints }]);
  expect((await nodeGroups!.list(nextPage)).groups).toEqual([]);
  await nodeGroups!.grow('pool', 5);
  await nodeGroups!.remove('pool', 'c://1');
  expect(asked).toEqual([
    { id: 'pool', size: 5 },
    { id: 'pool', providerId: 'c://1' },
  ]);
  remote.close();
  server.forceShutdown();
});
