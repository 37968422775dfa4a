/**
 * Tests which user the master runs as, on a machine that is also a worker. Covers switching between root and the user
 * "trimast", and checks that root can still run the commands that use the master's files.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { exposureOf, makeInstalledMachines, masterProcess } from '../support/machines/installed.ts';
import type { Machine } from '../support/machines/machine.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-master-user-'));
const config = '/etc/trimast/master.json';
const slowMs = 600_000;
let machines: MachineSet;
let machine: Machine;

beforeAll(async () => {
  machines = await makeInstalledMachines(folder, ['m1']);
  machine = machines.get('m1');
}, slowMs);
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const trimast = (...args: string[]) => machine.must('trimast', ...args);
const sh = (script: string) => machine.must('sh', '-ec', script);
const hasData = () =>
  waitFor(
    'the master to serve its data',
    async () => (await machine.run('trimast', 'get', 'ns', 'kept')).code === 0,
    120_000,
  );

/** Replaces the file as an editor would, so that only root can read it afterwards. */
async function editConfig(change: object): Promise<void> {
  await machine.writeFile('/root/next.json', JSON.stringify({ ...JSON.parse(await sh(`cat ${config}`)), ...change }));
  await sh(`chmod 600 /root/next.json; mv /root/next.json ${config}`);
}

test(
  'init runs the master as root and says why, if the user "trimast" cannot write to the backup directory',
  async () => {
    await sh('mkdir -p /srv/shared; touch /srv/shared/other');
    const output = await trimast('init', '--worker', '--backup-to', '/srv/shared');
    expect(output).toContain('runs as root, because the user "trimast" cannot write to /srv/shared');
    await machine.writeFile('/root/kept.json', '{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kept"}}');
    await trimast('apply', '-f', '/root/kept.json');
    expect((await machine.run('trimast', 'master-user', 'trimast')).stderr).toContain('was not restarted');
    expect((await masterProcess(machine)).user).toBe('root');
    expect(await sh('find /etc/trimast /var/lib/trimast /srv -xdev -user trimast -o -group trimast')).toBe('');
  },
  slowMs,
);

test(
  'a master installed by an earlier version switches to the user "trimast", and survives restarts of the worker\'s services',
  async () => {
    await editConfig({ user: undefined, backup: { schedule: '1h', to: '/srv/own/backups' } });
    await sh(`sed -i 's/^RestartSec=.*/&\\nStateDirectory=trimast\\nStateDirectoryMode=0700/' /etc/systemd/system/trimast-*.service
    systemctl daemon-reload`);
    await trimast('master-user', 'trimast');
    expect(await masterProcess(machine)).toEqual({ user: 'trimast', capabilities: '0' });
    expect(await exposureOf(machine)).toBeLessThanOrEqual(3);
    await sh('systemctl restart trimast-containerd trimast-agent');
    const writable = 'find /etc/trimast /var/lib/trimast/master /var/lib/trimast/agent -maxdepth 1 -writable || true';
    const found = await machine.must(
      'setpriv',
      '--reuid=trimast',
      '--regid=trimast',
      '--clear-groups',
      'sh',
      '-c',
      `cd /; ${writable}`,
    );
    expect(
      found
        .split('\n')
        .filter((path) => path !== '' && !path.startsWith('/var/lib/trimast/master/'))
        .sort(),
    ).toEqual(['/etc/trimast/kubeconfig', '/etc/trimast/pki', '/var/lib/trimast/master']);
    await hasData();
    await waitFor('a scheduled backup', async () => (await sh('ls /srv/own/backups')).includes('.backup\n'), 120_000);
  },
  slowMs,
);

test(
  'replacing the CA updates the kubeconfig, and the node on the same machine is Ready afterwards',
  async () => {
    const before = await sh('cat /etc/trimast/kubeconfig');
    await trimast('certs', 'authority', 'replace');
    expect(await sh('cat /etc/trimast/kubeconfig')).not.toBe(before);
    expect(await trimast('get', 'nodes', '--kubeconfig', '/etc/trimast/kubeconfig')).toMatch(/m1 +Ready/);
  },
  slowMs,
);

test(
  'the master gets CAP_NET_ADMIN when a virtual address is added later',
  async () => {
    const { network } = JSON.parse(await sh(`cat ${config}`));
    const virtualAddress = machine.address.replace(/\d+$/, '250');
    await editConfig({ network: { ...network, virtualAddress } });
    await sh('systemctl restart trimast-master');
    const journal = () => sh('journalctl -u trimast-master -o cat');
    await waitFor(
      'the address',
      async () => (await journal()).includes('this master has the virtual address'),
      120_000,
    );
    expect(await masterProcess(machine)).toEqual({ user: 'trimast', capabilities: '1000' });
    await waitFor('the announcement', async () => (await sh('cat /proc/sys/net/ipv4/conf/eth0/arp_notify')) === '1\n');
    expect(await exposureOf(machine)).toBeLessThanOrEqual(3);
  },
  slowMs,
);

test(
  'root can restore a backup, run downgrade-log and upgrade, and the master still runs as its own user',
  async () => {
    await trimast('backup', 'create', '--to', '/root/backups');
    await sh('systemctl stop trimast-master');
    await trimast('backup', 'restore', '/root/backups', '--replace');
    await hasData();
    await sh('systemctl stop trimast-master');
    await trimast('downgrade-log', '/var/lib/trimast/master');
    expect(await sh('find /var/lib/trimast/master ! -user trimast')).toBe('');
    await trimast('set-address');
    await sh('touch /opt/trimast/dist/package.json');
    await trimast('upgrade');
    await hasData();
    expect((await masterProcess(machine)).user).toBe('trimast');
  },
  slowMs,
);

test(
  'a master whose user cannot access the Raft log refuses to start, and finds its data again as root',
  async () => {
    await sh(`systemctl stop trimast-master; cd /var/lib/trimast/master
    mkdir -m 700 /srv/disk; mv log /srv/disk; ln -s /srv/disk/log log; systemctl start trimast-master`);
    const refused = async () =>
      (await sh('journalctl -u trimast-master -o cat')).includes('write access to /var/lib/trimast/master/log');
    await waitFor('the refusal', refused, 120_000);
    await trimast('master-user', 'root');
    await hasData();
    expect((await masterProcess(machine)).user).toBe('root');
    expect(await sh('stat -c "%U %G %a" /etc/trimast /etc/trimast/master.json /var/lib/trimast')).toBe(
      'root root 700\nroot root 600\nroot root 700\n',
    );
    await sh('systemctl stop trimast-master; cd /var/lib/trimast/master; rm log; mv /srv/disk/log .');
  },
  slowMs,
);

test(
  'a virtual address from "config set" survives a change of the master\'s user',
  async () => {
    const { virtualAddress, ...network } = JSON.parse(await sh(`cat ${config}`)).network;
    await editConfig({ network });
    await sh('systemctl start trimast-master');
    await hasData();
    await trimast('config', 'set', `network.virtualAddress=${virtualAddress}`);
    await trimast('master-user', 'trimast');
    expect(await masterProcess(machine)).toEqual({ user: 'trimast', capabilities: '1000' });
  },
  slowMs,
);

test(
  'removing the master leaves no files owned by its user',
  async () => {
    await trimast('reset', '--master-only', '--force');
    expect(await sh('find /etc/trimast /var/lib/trimast -xdev -user trimast -o -group trimast')).toBe('');
  },
  slowMs,
);
