/**
 * Tests that nodes can pull from the built-in registry through the cluster's virtual address, API name and master
 * addresses.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { makeArchive } from '../support/program-image.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-registry-names-'));
const images = mkdtempSync(join(folder, 'images-'));
const virtualAddress = '192.168.50.100';
let machines: MachineSet;
let archive: string;

const run = (machine: string, ...args: string[]) => machines.get(machine).must(...trimastCommand, ...args);

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root);
  archive = makeArchive(images, '/bin/busybox', 'example.test/app:1');
  const hostFolders = [resolve(import.meta.dirname, '../..'), images];
  machines = await MachineSet.create(join(folder, 'set'), { names: ['m1', 'm2'], root, hostFolders });
  await machines.get('m1').must('sh', '-c', `echo '${virtualAddress} api.example' >> /etc/hosts`);
  await run('m1', 'init', '--worker', '--virtual-address', virtualAddress, '--san', 'api.example');
  await run('m2', ...(await run('m1', 'token', 'create', '--master')).trim().split(' ').slice(1));
}, 600_000);
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test('a node pulls images through the virtual address, an API name, and the address of a master that joined later', async () => {
  expect(await run('m2', 'image', 'push', archive)).toContain(`--image=${virtualAddress}:6443/default/app:1`);
  const items = [virtualAddress, 'api.example', '192.168.50.12'].map((host, index) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `pull-${index}` },
    spec: {
      containers: [
        { name: 'main', image: `${host}:6443/default/app:1`, imagePullPolicy: 'Always', args: ['sleep', '3600'] },
      ],
    },
  }));
  await machines.get('m1').writeFile('/root/pods.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await run('m1', 'apply', '-f', '/root/pods.json');
  const running = async () => (await run('m1', 'get', 'pods')).match(/Running/g)?.length === items.length;
  await waitFor('the pods to run', running, 180_000);
}, 360_000);

test("image load imports into this machine's node, and suggests image push on a machine that is not a node", async () => {
  expect(await run('m1', 'image', 'load', archive)).toContain('m1: example.test/app:1');
  await expect(run('m2', 'image', 'load', archive)).rejects.toThrow('trimast image push');
});
