/**
 * Runs the code blocks of the guides for installation, upgrade, backup and recovery on Debian machines with systemd. m1
 * to m3 are masters and workers. Throughout, PostgreSQL on m2 commits rows to a volume of the default class, and no row
 * may be lost. The tests build on each other.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import type { Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { TestS3Server } from '../../src/backup/testing/s3-server.ts';
import { waitFor } from '../support/cluster.ts';
import { Guide } from '../support/guides/guide.ts';
import { forwardPort } from '../support/machines/forward-port.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { makeWorkerRoot } from '../support/machines/masters.ts';
import { addressOf, gateway } from '../support/machines/network.ts';
import { succeeded } from '../support/machines/run.ts';
import { copyPackages } from '../support/packages.ts';
import { makePostgresImage, postgresFolder } from '../support/postgres/image.ts';
import { postgresOnDefaultClaim } from '../support/postgres/on-default-claim.ts';
import { query, SteadyWriter, type SteadyWriterOptions } from '../support/postgres/steady-writer.ts';

const guides = {
  packages: new Guide('install/packages.md'),
  start: new Guide('start/ha-cluster.md'),
  upgrade: new Guide('operate/upgrade.md'),
  backup: new Guide('operate/backup.md'),
  recovery: new Guide('operate/disaster-recovery.md'),
};
/** Commands of these pages that are not run here, each with the reason. */
const notRun: Readonly<Record<string, string>> = {
  './trimast package': 'support/packages.ts runs it, with a version and a directory for tests',
  'trimast package': 'the same',
  './trimast package --format rpm,image': 'these hosts need neither',
  'dnf install ./trimast-0.3.0-1.x86_64.rpm': 'these hosts run Debian',
  'docker load -i trimast-0.3.0-linux-x64.image.tar': 'these hosts have no Docker',
  'npm install -g': 'needs a registry for the dependencies',
  'npm pack': 'only makes the file for "npm install -g"',
  'trimast run': 'for hosts without systemd; ha/lost-machines.full.e2e.ts runs it',
  'trimast image adopt': 'needs images in the registry; node/registry-recovery.full.e2e.ts runs it',
  'trimast lb': 'these hosts have a virtual IP instead; install/upgrade.e2e.ts upgrades one',
  'systemctl restart trimast-lb': 'the same',
  'trimast init --from-backup s3://bucket/prefix --keys cluster.keys --worker --no-backup':
    'these hosts take no volume backups; storage/backup-destination.full.e2e.ts rehearses a recovery',
  'trimast volume backup restore -A --yes': 'the same',
  'trimast volume backup take-over': 'storage/volume-backup-owner.full.e2e.ts runs it',
  'trimast upgrade --trial': 'install/upgrade-trial.full.e2e.ts runs it, from a released version',
  'trimast upgrade --finalize': 'the same',
  'trimast upgrade --check-rollback': 'the same',
  'trimast upgrade --check': 'install/upgrade-trial.e2e.ts runs it',
  'trimast encryption rotate': 'storage/backup-destination.full.e2e.ts runs it',
};

const [virtualAddress, pool] = [addressOf(90), `${addressOf(100)}-${addressOf(110)}`];
const masters = ['m1', 'm2', 'm3'];
const slowly = { interval: 2_000, timeout: 240_000 };
const work = mkdtempSync(join(tmpdir(), 'trimast-guides-'));
const shared = join(work, 'shared');
const s3 = new TestS3Server();
let machines: MachineSet;
let forwarded: Server | undefined;
let database: SteadyWriterOptions;
let writer: SteadyWriter | undefined;
let hasFailed = false;

const built = (pattern: RegExp) => join(shared, readdirSync(shared).find((name) => pattern.test(name))!);
const oldPackage = () => ({ './trimast_0.2.0_amd64.deb': built(/_1\.0_.*\.deb$/) });
const firstPackage = () => ({ './trimast_0.3.0_amd64.deb': built(/_1\.0_.*\.deb$/) });
const newPackage = { './trimast_0.3.0_amd64.deb': join(shared, 'next.deb') };
const onEach = (names: readonly string[], action: (name: string) => Promise<unknown>) => Promise.all(names.map(action));
const trimast = (name: string, ...args: string[]) => machines.get(name).must('trimast', ...args);
const get = async (...args: string[]) => JSON.parse(await trimast('m1', 'get', ...args, '-o', 'json'));

/** Runs a script as root in /root. It stops at the first failing command. */
const shell = (name: string, script: string) => machines.get(name).must('sh', '-ec', `cd /root\n${script}`);

/** Runs a script on a terminal, for commands that prompt for confirmation. */
async function atTerminal(name: string, script: string, answer: string) {
  await machines.get(name).writeFile('/root/typed', `cd /root\n${script}`);
  return machines.get(name).runWith(`${answer}\n`, 'script', '-qec', 'sh -e /root/typed', '/dev/null');
}
const answeringYes = async (name: string, script: string) => succeeded([script], await atTerminal(name, script, 'yes'));

/** Maps the placeholders in the guides to the address and token of the join command in `output`. */
function joinOf(output: string, role: 'master' | 'worker') {
  const [, address, token] = new RegExp(`trimast join (\\S+) --token (${role}\\.\\S+)`).exec(output)!;
  return { '10.0.0.11': address!, [role === 'master' ? 'master.7dwq2c5e....' : 'worker.k2fq7xa4....']: token! };
}

const s3Endpoint = () => s3.endpoint.replace('127.0.0.1', gateway);

function writeS3Credentials(name: string) {
  const { AWS_ENDPOINT_URL: _, ...credentials } = s3.environment;
  const lines = Object.entries(credentials).map((pair) => pair.join('='));
  return machines.get(name).writeFile('/root/s3-credentials', lines.join('\n'));
}

const importPostgres = () =>
  shell('m2', `ctr -a /run/trimast/containerd.sock -n k8s.io images import ${join(shared, 'postgres.tar')}`);

/**
 * Waits for more PostgreSQL commits, and checks that every acknowledged row exists. Returns the start time of the
 * PostgreSQL server.
 */
async function expectNoRowLost(): Promise<string> {
  const before = writer!.acknowledged.length;
  await expect.poll(() => writer!.acknowledged.length, slowly).toBeGreaterThan(before + 20);
  const acknowledged = [...writer!.acknowledged];
  let lines: string[] = [];
  const read = async () => {
    lines = await query(database, 'select pg_postmaster_start_time(); select n from log');
    return lines.length;
  };
  await expect.poll(read, slowly).toBeGreaterThan(0);
  const stored = new Set(lines.slice(1).map(Number));
  expect(acknowledged.filter((row) => !stored.has(row))).toEqual([]);
  return lines[0]!;
}

async function expectHealthy(): Promise<void> {
  type Member = { name: string; kind: string; state: string; role?: string };
  const members = async () =>
    (JSON.parse(await trimast('m1', 'status', '-o', 'json')).members as Member[])
      .filter(({ state, role = 'follower' }) => state === 'running' && ['leader', 'follower'].includes(role))
      .map(({ kind, name }) => `${kind} ${name}`)
      .sort();
  const all = ['agent', 'master'].flatMap((kind) => masters.map((name) => `${kind} ${name}`));
  await expect.poll(members, slowly).toEqual(all);
}

/** Runs a procedure and checks that the database was not restarted. */
async function withoutRestart(action: () => Promise<void>): Promise<void> {
  const started = await expectNoRowLost();
  await action();
  await expectHealthy();
  expect.soft(await expectNoRowLost()).toBe(started);
}

beforeAll(async () => {
  const root = join(work, 'root');
  await Promise.all([makeWorkerRoot(root, ['apt', 'systemd', 'systemd-sysv', 'dbus', 'restic']), copyPackages(shared)]);
  // Debian's installer creates these directories. No package contains them.
  for (const directory of ['opt', 'usr/local/bin']) mkdirSync(join(root, directory), { recursive: true });
  const postgres = postgresFolder();
  if (!postgres) throw new Error('this test needs the Debian package postgresql');
  makePostgresImage(postgres, shared);
  const names = [...masters, 'w1', 'spare'];
  machines = await MachineSet.create(join(work, 'set'), { names, root, hostFolders: [shared], init: '/sbin/init' });
  const isUp = (name: string) => machines.get(name).must('systemctl', 'is-active', 'basic.target');
  await onEach(names, (name) => waitFor('systemd', () => isUp(name), slowly.timeout));
  await s3.listen();
  forwarded = await forwardPort(machines, Number(new URL(s3.endpoint).port));
}, 900_000);

/**
 * Defines a test for one procedure. If it throws, the machines are in an unknown state, so the later procedures fail
 * without running. A failed soft assertion does not stop them.
 */
function procedure(title: string, action: () => Promise<void>): void {
  test(title, async () => {
    if (hasFailed) throw new Error('an earlier step failed');
    hasFailed = true;
    await action();
    hasFailed = false;
  });
}

beforeEach(({ onTestFailed }) => {
  if (hasFailed) return;
  onTestFailed(async () => {
    const look = 'journalctl -n 25 -o cat -u trimast-master; journalctl -n 25 -o cat -u trimast-agent; trimast status';
    for (const machine of machines.machines.filter(({ isOn }) => isOn))
      console.error(machine.name, (await machine.run('sh', '-c', `${look}; trimast get pods,pvc,events`)).stdout);
  });
});

afterAll(async () => {
  writer?.stop();
  forwarded?.close();
  await s3.close();
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

describe('the guides', { timeout: 900_000 }, () => {
  procedure('install the packages', async () => {
    const archive = built(/\.tar\.gz$/);
    const unpack = guides.packages.script('Install the packages', 4, {
      'trimast-0.3.0-linux-x64.tar.gz': archive,
      '/opt/trimast-0.3.0-linux-x64': `/opt/${archive.slice(shared.length + 1, -'.tar.gz'.length)}`,
    });
    await Promise.all([
      onEach(masters, (name) => shell(name, guides.packages.script('Install the packages', 1, firstPackage()))),
      shell('spare', guides.packages.script('Install the packages', 2, firstPackage())),
      shell('w1', unpack),
    ]);
  });

  procedure('a plain init schedules backups, and its backups stay usable when it is reset', async () => {
    expect.soft(await shell('spare', guides.start.script('1. Create the first master'))).toContain('backup keys FILE');
    const { backup } = JSON.parse(await machines.get('spare').readFile('/etc/trimast/master.json'));
    expect.soft(backup).toMatchObject({ schedule: '12h', to: '/var/lib/trimast/backups' });
    expect.soft(await trimast('spare', 'backup', 'create')).toContain('needs the keys');
    await writeS3Credentials('spare');
    const service = `backup.s3.endpoint=${s3Endpoint()} backup.s3.region=${s3.region}`;
    const destination = { 's3://bucket/prefix': `s3://bucket/spare ${service}` };
    await shell('spare', guides.backup.script('Schedule', 0, destination));
    await expect
      .poll(() => [...s3.objects.keys()], slowly)
      .toContainEqual(expect.stringMatching(/^bucket\/spare\/.*\.backup$/));
    await trimast('spare', 'reset', '--force');
    expect.soft(await shell('spare', 'ls /var/lib/trimast/backups')).toMatch(/\.backup\n.*\.keys\n/);
  });

  procedure('create the cluster, and start the database', async () => {
    await writeS3Credentials('m1');
    const places = { '10.0.0.100': virtualAddress, 'https://s3.example.com': s3Endpoint() };
    const output = await shell('m1', guides.start.script('1. Create the first master', 1, places));
    expect.soft(output).toMatch(/--token master\.\S+ --worker\n/);
    const joinAs = (role: 'master' | 'worker') =>
      guides.start.script('2. Join the other hosts', role === 'master' ? 0 : 1, joinOf(output, role));
    await Promise.all([onEach(['m2', 'm3'], (name) => shell(name, joinAs('master'))), shell('w1', joinAs('worker'))]);
    expect.soft(await shell('m1', guides.start.script('3. Check the cluster'))).toMatch(/m2 +Ready +control-plane/);
    await shell('m1', guides.start.script('4. Keep the keys off the cluster'));
    expect.soft([...s3.objects.keys()]).toContainEqual(expect.stringMatching(/^bucket\/prefix\/.*-scheduled\.backup$/));

    await Promise.all([importPostgres(), shell('w1', 'trimast leave; trimast reset')]);
    expect.soft(await shell('w1', 'cat /proc/sys/net/ipv4/ip_nonlocal_bind')).toBe('0\n');
    await machines.get('m1').writeFile('/root/db.json', postgresOnDefaultClaim('m2'));
    await trimast('m1', 'apply', '-f', '/root/db.json');
    const pid = Number(machines.get('m1').networkNamespace.split('/')[2]);
    database = { folder: postgresFolder()!, host: (await get('service', 'db')).spec.clusterIP, pid };
    writer = new SteadyWriter(database, 1);
    await expectNoRowLost();
  });

  procedure('upgrade, and roll one master back', () =>
    withoutRestart(async () => {
      await onEach(masters, (name) => shell(name, guides.upgrade.script('Upgrade and rollback', 0, newPackage)));
      const upgrade = guides.upgrade.script('Upgrade and rollback', 1);
      expect
        .soft(await shell('m1', upgrade))
        .toMatch(/master m2 runs 1\.1, before 1\.0.*agent m2 runs 1\.1, before 1\.0/s);
      await shell('m3', 'systemctl stop trimast-master; trimast downgrade-log /var/lib/trimast/master');
      await answeringYes('m3', guides.upgrade.script('Rollback', 0, oldPackage()));
      await shell('m3', 'systemctl restart trimast-master');
      await expectHealthy();
      expect.soft(await shell('m1', upgrade)).toContain('agent m3 runs 1.0, before 1.1');
    }),
  );

  procedure('restore a backup that holds an earlier pod of the database', async () => {
    await shell('m1', guides.backup.script('Take a backup'));
    const FILE = (await shell('m1', 'ls /root/backups/*.backup')).trim();
    await shell('m1', guides.backup.script('Take a backup', 1, { FILE }));
    const uidOfPod = async (): Promise<string> => (await get('pod', 'db-0')).metadata.uid;
    const backedUp = await uidOfPod();
    await trimast('m1', 'delete', 'pod', 'db-0');
    await expect.poll(uidOfPod, slowly).not.toBe(backedUp);
    const started = await expectNoRowLost();
    expect
      .soft((await machines.get('m2').run('trimast', 'reset', '--master-only')).stderr)
      .toContain('no master confirms');

    const step = (index: number, placeholders = {}) =>
      guides.backup.script('On the existing masters', index, placeholders);
    await onEach(masters, (name) => shell(name, step(0)));
    const output = await shell('m1', step(1, { FILE }));
    await onEach(['m2', 'm3'], (name) => shell(name, step(2, joinOf(output, 'master'))));
    await expectHealthy();
    expect.soft(await uidOfPod()).toBe(backedUp);
    await expect.poll(() => query(database, 'select pg_postmaster_start_time()'), slowly).not.toEqual([started]);
    // Checks that only one PostgreSQL server runs. Two servers on one volume would damage it, but that may show only in
    // a later step.
    const servers = () => shell('m2', 'grep -las "postgres: checkpointe[r]" /proc/[0-9]*/cmdline | wc -l');
    expect.soft(await servers()).toBe('1\n');
    await expectNoRowLost();
    await trimast('m1', 'volume', 'list', '-A');
  });

  procedure('recover from the loss of two masters', () =>
    withoutRestart(async () => {
      await onEach(['m2', 'm3'], (name) => shell(name, 'systemctl stop trimast-master'));
      await shell('m2', 'rm -r /var/lib/trimast/master');
      const step = (index: number, placeholders = {}) =>
        guides.recovery.script('Permanent loss of quorum', index, placeholders);
      expect.soft(await shell('m1', step(0))).toContain('No data was changed');
      const output = await answeringYes('m1', step(1));
      await onEach(['m2', 'm3'], (name) => shell(name, step(2, joinOf(output, 'master'))));
      expect.soft(await shell('m3', 'ls /var/lib/trimast/master')).toContain('before-epoch-');
    }),
  );

  procedure('leave, uninstall and join again', async () => {
    const declined = await atTerminal('m2', 'trimast leave', 'no');
    expect
      .soft(declined.stdout)
      .toMatch(/of claim default\/data-db-0.*trimast volume move --from m2.*nothing was changed/s);
    await answeringYes('m2', 'trimast leave');
    await shell('m2', 'trimast reset; apt purge -y trimast');
    await shell('m2', guides.upgrade.script('Upgrade and rollback', 0, newPackage));
    const line = await trimast('m1', 'token', 'create', '--master');
    await shell('m2', guides.start.script('2. Join the other hosts', 0, joinOf(line, 'master')));
    await importPostgres();
    await expectHealthy();
    await expectNoRowLost();
  });

  procedure('replace the CA', () =>
    withoutRestart(async () => {
      expect.soft(await trimast('m1', 'certs', 'authority', 'replace')).toContain('Done');
    }),
  );

  procedure("change the address of the database's host", () =>
    withoutRestart(async () => {
      await shell(
        'm2',
        `ip -4 address flush dev eth0; ip address add ${addressOf(42)}/24 dev eth0; ip route replace default via ${gateway}`,
      );
      expect.soft(await trimast('m2', 'set-address')).toContain(`Ready at ${addressOf(42)}`);
    }),
  );

  procedure('all hosts are lost: the bucket and the keys file bring the cluster back with its settings', async () => {
    const m1 = machines.get('m1');
    const config = JSON.parse(await m1.readFile('/etc/trimast/master.json'));
    const network = { ...config.network, loadBalancerPools: [pool] };
    await m1.writeFile('/etc/trimast/master.json', JSON.stringify({ ...config, network }));
    await shell('m1', `rm cluster.keys; trimast backup create\n${guides.backup.script('Export the keys')}`);
    await machines.get('spare').writeFile('/root/cluster.keys', await m1.readFile('/root/cluster.keys'));
    await machines.get('w1').writeFile('/root/kubeconfig', await m1.readFile('/etc/trimast/kubeconfig'));
    writer!.stop();
    await onEach(masters, (name) => machines.get(name).burn());

    await shell('spare', guides.backup.script('On new hosts'));
    const restored = JSON.parse(await machines.get('spare').readFile('/etc/trimast/master.json'));
    expect.soft([restored.network, restored.backup]).toEqual([network, config.backup]);
    // The old kubeconfig still works, because it names the virtual address.
    const secret = () => trimast('w1', 'get', 'secret', 'db', '-o', 'json', '--kubeconfig', '/root/kubeconfig');
    await expect.poll(secret, slowly).toContain(btoa('hush'));
    // Retries, because `node remove` fails while the lost node is still Ready.
    await waitFor('the removal of m3', () => trimast('spare', 'node', 'remove', 'm3'), slowly.timeout);
    await machines.get('spare').powerOff();
  });

  procedure('restore a local cluster', async () => {
    const local = (script: string) => shell('w1', `export TRIMAST_DIR=/root/local\n${script}`);
    await local('ln -s /usr/local/bin/trimast .; trimast up --masters 1 --workers 0; trimast backup create');
    const FILE = (await local('ls /root/local/backups/*.backup')).trim();
    await local(`${guides.backup.script('In a local cluster', 0, { FILE })}trimast down`);
    await local(guides.backup.script('In a local cluster', 1, { FILE, NEW: '/root/new' }));
  });

  test('every command in the guides was run, or has a stated reason not to be', () => {
    const all = Object.values(guides);
    /** Commands that the guides mention only in prose, and that the steps above run explicitly. */
    const runBySteps = [
      'systemctl restart trimast-master',
      'trimast volume list -A',
      'trimast node remove NAME',
      'trimast reset',
    ];
    const ran = [...all.flatMap((guide) => guide.commands().taken), ...runBySteps];
    const left = all.flatMap((guide) => [
      ...guide.commands().left,
      ...guide.mentions.filter((mention) => !ran.some((command) => `${command} `.startsWith(`${mention} `))),
    ]);
    expect(new Set(left)).toEqual(new Set(Object.keys(notRun)));
  });
});
