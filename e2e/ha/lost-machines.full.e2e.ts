/**
 * Tests recovery after masters lose their disks or their whole machines: from the last remaining disk, and from a
 * backup on an empty machine.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { installMasters, joinLine, launcher, makeMachines } from '../support/machines/masters.ts';

const work = mkdtempSync(join(tmpdir(), 'trimast-lost-'));
let machines: MachineSet;

const trimast = (machine: string, ...args: string[]) => machines.get(machine).must(launcher, ...args);
const burn = async (...names: string[]) => {
  for (const name of names) {
    await machines.get(name).burn();
    await machines.get(name).powerOn();
  }
};

beforeAll(async () => {
  machines = await makeMachines(work, [], { losesUnsyncedWrites: true });
  await installMasters(machines, '--recover-after', '3s');
  const items = ['ConfigMap', 'Secret'].map((kind) => ({ apiVersion: 'v1', kind, metadata: { name: 'kept' } }));
  await machines.get('m1').writeFile('/root/kept.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await trimast('m1', 'apply', '-f', '/root/kept.json');
});
afterAll(async () => {
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

test('when two of three disks are blank after a power failure, the third master recovers and readmits the others', async () => {
  const all = machines.machines;
  await Promise.all(all.map((machine) => machine.powerOff()));
  await Promise.all(all.map((machine) => machine.powerOn()));
  for (const machine of all.slice(0, 2)) await machine.must('rm', '-r', '/var/lib/trimast/master');
  for (const machine of all) await machine.daemon('trimast', launcher, 'run');
  const serves = async ({ name }: { readonly name: string }) =>
    (await machines.get(name).run(launcher, 'get', 'configmaps')).stdout.includes('kept');
  await waitFor('all to serve again', async () => (await Promise.all(all.map(serves))).every(Boolean), 120_000);
  expect(JSON.parse(await trimast('m1', 'member', 'list', '-o', 'json')).epoch).toBeGreaterThan(1);
  await waitFor('three voters', async () => {
    const listed = JSON.parse(await trimast('m1', 'member', 'list', '-o', 'json')).members as { role: string }[];
    return listed.length === 3 && listed.every(({ role }) => role !== 'learner');
  });
});

test("when two of three machines are destroyed, recover keeps the third one's data and a new machine joins", async () => {
  await burn('m1', 'm2');
  const output = await trimast('m3', 'recover', '--yes');
  expect(output).toContain('m1 and m2 must not start again');
  await trimast('m1', ...joinLine(output));
  const { epoch, members } = JSON.parse(await trimast('m1', 'member', 'list', '-o', 'json'));
  expect(epoch).toBeGreaterThan(1);
  expect(members).toHaveLength(2);
  expect(await trimast('m1', 'get', 'configmaps')).toContain('kept');
});

test('when all machines are destroyed, a backup with keys restores the cluster and existing kubeconfigs keep working', async () => {
  const kubeconfig = await machines.get('m1').readFile('/etc/trimast/kubeconfig');
  const created = await trimast('m1', 'backup', 'create', '--with-keys', '--compression', 'none', '--to', '/root');
  const files = [/^Backup (\S+)/m, /^Keys (\S+)/m].map((pattern) => `/root/${pattern.exec(created)![1]}`);
  const contents = await Promise.all(files.map((file) => machines.get('m1').must('base64', '-w0', file)));
  await burn('m1', 'm2', 'm3');
  const put = async (machine: string, index: number) => {
    await machines.get(machine).writeFile(`${files[index]}.64`, contents[index]!);
    await machines.get(machine).must('sh', '-c', 'base64 -d "$1.64" >"$1"', 'sh', files[index]!);
  };
  // Without the keys, the Secrets cannot be read. init reports this before it creates anything.
  await put('m3', 0);
  const refused = await machines.get('m3').run(launcher, 'init', '--from-backup', files[0]!);
  expect(refused.stderr).toContain('--key FILE');
  expect((await machines.get('m3').run('test', '-e', '/etc/trimast')).code).toBe(1);
  for (const index of files.keys()) await put('m1', index);
  await trimast('m1', 'init', '--from-backup', files[0]!);
  // m2 is now neither master nor worker, so it acts as a workstation.
  await machines.get('m2').writeFile('/root/kubeconfig', kubeconfig);
  const here = ['--kubeconfig', '/root/kubeconfig'];
  expect(await trimast('m2', 'get', 'configmaps', ...here)).toContain('kept');
  expect(await trimast('m2', 'status', ...here)).toMatch(/m1 +master +running .* leader /);
});
