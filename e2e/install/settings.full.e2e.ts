/**
 * Tests `trimast config` on three masters: changes apply without a restart, reach a master that was down, and survive a
 * restore.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { installMasters, makeMachines, trimastCommand } from '../support/machines/masters.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-settings-'));
const masters = { m1: '192.168.50.11', m2: '192.168.50.12', m3: '192.168.50.13' };
const virtual = '192.168.50.101';
const backups = '/var/lib/trimast/backups/second';
const allApplied = /m1 +applied\nm2 +applied\nm3 +applied/;
let machines: MachineSet;

const run = (machine: string, ...args: string[]) => machines.get(machine).must(...trimastCommand, ...args);
const attempt = (machine: string, ...args: string[]) => machines.get(machine).run(...trimastCommand, ...args);

/** Whether curl gets a response from the API at `address`, with a certificate that is valid for `name`. */
async function serves(name: string, address: string): Promise<boolean> {
  const ca = join(folder, 'ca.crt');
  const args = ['-sm', '20', '--noproxy', '*', '--cacert', ca, '--connect-to', `::${address}:`];
  return (await machines.client('curl', ...args, `https://${name}:6443/livez`)).code === 0;
}

beforeAll(async () => {
  machines = await makeMachines(folder, ['m4'], { losesUnsyncedWrites: true });
  await installMasters(machines, '--san', 'old.example', '--virtual-address', '192.168.50.100');
  writeFileSync(join(folder, 'ca.crt'), await machines.get('m1').must('cat', '/etc/trimast/pki/ca.crt'));
}, 900_000);
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test('a change of the API names and the virtual address needs --force, and updates the certificate of every master', async () => {
  const change = ['config', 'set', 'apiNames=new.example', `network.virtualAddress=${virtual}`];
  expect((await attempt('m2', ...change)).stderr).toContain('192.168.50.100 would stop working. Add --force');
  expect(await serves('old.example', masters.m3)).toBe(true);
  expect(await run('m2', ...change, '--force')).toMatch(allApplied);
  for (const address of Object.values(masters))
    expect([await serves('new.example', address), await serves('old.example', address)]).toEqual([true, false]);
  await waitFor('the new virtual address', () => serves(virtual, virtual));
  expect(await run('m3', 'config', 'get')).toMatch(
    /apiNames +new.example +cluster[\s\S]*backup.schedule +12h +master.json/,
  );
  expect(await run('m1', 'token', 'create')).toContain(`join ${virtual} `);
}, 600_000);

test('a Service that is waiting for an address gets one from a new load balancer pool, which only an administrator can add', async () => {
  const service = { apiVersion: 'v1', kind: 'Service', metadata: { name: 'web' } };
  const spec = { type: 'LoadBalancer', ports: [{ port: 80 }], loadBalancerIP: '192.168.50.201' };
  await machines.get('m1').writeFile('/root/web.json', JSON.stringify({ ...service, spec }));
  const here = ['--kubeconfig', '/root/admin.kubeconfig'];
  await run('m1', 'user', 'add', 'ops', '--role', 'edit', '--file', here[1]!);
  await run('m1', 'apply', '-f', '/root/web.json', ...here);
  const change = ['config', 'set', 'network.loadBalancerPools=192.168.50.200-192.168.50.210'];
  expect((await attempt('m1', ...change, ...here)).stderr).toContain('is not an administrator');
  expect(await run('m1', ...change)).toMatch(allApplied);
  await waitFor('the address', async () => (await run('m1', 'get', 'services')).includes(spec.loadBalancerIP));
}, 600_000);

test('a change of backup.to is refused if one master cannot use the destination', async () => {
  await machines.get('m3').must('sh', '-c', `mkdir -p ${dirname(backups)} && touch ${backups}`);
  const { stderr } = await attempt('m1', 'config', 'set', `backup.to=${backups}`);
  expect(stderr).toContain(`the settings were not changed: m3: backup.to ${backups} cannot be used`);
  await machines.get('m3').must('sh', '-c', `rm ${backups} && sync ${dirname(backups)}`);
}, 600_000);

test('a master that was down applies a change of backup.to when it returns, and scheduled backups use the new destination', async () => {
  await machines.get('m3').powerOff();
  await waitFor('a leader', async () => (await attempt('m1', 'config', 'get')).code === 0);
  expect(await run('m1', 'config', 'set', `backup.to=${backups}`, 'backup.keep=30')).toMatch(/m3 +no answer/);
  const count = async (name: string) => (await run(name, 'backup', 'list')).includes('-scheduled.backup');
  await waitFor('a scheduled backup', async () => (await count('m1')) || count('m2'), 120_000);
  await machines.get('m3').powerOn();
  await machines.get('m3').daemon('trimast', ...trimastCommand, 'run');
  await waitFor('m3', async () => allApplied.test(await run('m1', 'config', 'get')), 180_000);
  expect(await run('m3', 'backup', 'list', '-o', 'json')).toContain(backups);
}, 600_000);

test('init --from-backup keeps the stored settings, except those that its options override', async () => {
  const m1 = machines.get('m1');
  await run('m1', 'backup', 'create', '--to', '/root/last', '--with-keys');
  for (const file of (await m1.must('ls', '/root/last')).trim().split('\n')) {
    const content = await m1.must('base64', `/root/last/${file}`);
    await machines.get('m4').runWith(content, 'sh', '-c', `mkdir -p /root/last && base64 -d >/root/last/${file}`);
  }
  for (const name of Object.keys(masters)) await machines.get(name).powerOff();
  await run('m4', 'init', '--from-backup', '/root/last', '--backup-keep', '4');
  const table = await run('m4', 'config', 'get');
  expect(table).toMatch(/loadBalancerPools +192.168.50.200-192.168.50.210 +cluster/);
  expect(table).toMatch(/backup.keep +4 +master.json/);
  await waitFor('the virtual address', () => serves('new.example', virtual));
  expect(await run('m4', 'config', 'unset', 'backup.to')).toMatch(/m4 +applied/);
}, 600_000);
