/**
 * Tests nodes behind ufw, firewalld and Docker's FORWARD policy on Debian, and the reports of `trimast doctor` about
 * them.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, launcher, workerPackages } from '../support/machines/masters.ts';
import { ensureRoot } from '../support/machines/root-folder.ts';
import { nodePort, waitUntilServed, webWorkload } from '../support/machines/web-workload.ts';

const root = '/var/cache/trimast-machines/firewalls';
const packages = [
  ...workerPackages,
  'iptables',
  'ufw',
  'firewalld',
  'dbus',
  'procps',
  'libpam-systemd',
  'systemd-sysv',
];
const slowly = { interval: 2_000, timeout: 120_000 };
let folder: string;
let machines: MachineSet;
let initOutput: string;

const sh = (name: string, script: string) => machines.get(name).must('sh', '-ec', script);
const trimast = (name: string, ...args: string[]) => machines.get(name).must(launcher, ...args);
const attempt = (name: string, ...args: string[]) => machines.get(name).run(launcher, ...args);
const doctor = async () => (await attempt('ufw', 'doctor')).stdout;
const workerLine = () => /trimast (join \S+ --token worker\.\S+)/.exec(initOutput)![1]!.split(' ');
const advisedCommands = (output: string) => /Unless the ports are open already: (.*)/.exec(output)![1]!;

describe.skipIf(!existsSync(root) && !existsSync('/usr/sbin/debootstrap'))('host firewalls (needs debootstrap)', () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'trimast-firewalls-'));
    await Promise.all([buildProgram(), ensureRoot(root, { packages })]);
    const hostFolders = [resolve(import.meta.dirname, '../..')];
    machines = await MachineSet.create(folder, { names: ['ufw', 'firewalld', 'docker'], root, hostFolders });
    await sh('firewalld', 'mkdir -p /run/dbus; dbus-daemon --system --fork');
    await machines.get('firewalld').daemon('firewalld-console', 'firewalld', '--nofork');
    await sh('ufw', 'ufw --force enable');
    await sh('docker', 'iptables-legacy -P FORWARD DROP');
    await waitFor('firewalld', () => sh('firewalld', 'firewall-cmd --state'), 120_000);
  }, 900_000);

  afterAll(async () => {
    await machines?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  test('init and join print the commands that open their ports', async () => {
    initOutput = await trimast('ufw', 'init', '--worker');
    await sh('ufw', advisedCommands(initOutput));
    const refused = await attempt('firewalld', ...workerLine());
    expect(refused.stderr).toContain('open TCP 10250');
    await sh('firewalld', advisedCommands(refused.stdout));
    await sh('firewalld', 'firewall-cmd --add-port=2222/tcp');
    await trimast('firewalld', ...workerLine());
  });

  test('join refuses a machine whose network overlaps the pod range', async () => {
    await sh('docker', 'ip address add 10.128.0.5/20 dev eth0');
    expect((await attempt('docker', ...workerLine())).stderr).toContain(
      'pod range 10.128.0.0/16 overlaps 10.128.0.5/20',
    );
    await sh('docker', 'test ! -e /etc/trimast; ip address delete 10.128.0.5/20 dev eth0');
    await trimast('docker', ...workerLine());
  });

  test('firewalld is not reloaded while it has unsaved settings', async () => {
    await expect.poll(() => doctor(), slowly).toContain('runtime and permanent settings differ');
    await sh(
      'firewalld',
      'firewall-cmd --query-port=2222/tcp; firewall-cmd --runtime-to-permanent; firewall-cmd --reload',
    );
  });

  test('pods resolve names and reach each other, and node ports work', async () => {
    await machines.get('ufw').writeFile('/root/web.json', webWorkload(3));
    await trimast('ufw', 'apply', '-f', '/root/web.json');
    await waitUntilServed(machines.machines);
    for (const { address } of machines.machines) {
      const { stdout } = await machines.client(
        'curl',
        '-s',
        '--noproxy',
        '*',
        '--fail-early',
        '-m',
        '10',
        `http://${address}:${nodePort}/?[1-50]`,
      );
      expect(stdout.match(/web@/g)).toHaveLength(50);
    }
    expect(await trimast('ufw', 'doctor')).toContain('pod traffic is accepted by firewalld, iptables, ufw');
    // A worker's doctor reads the pod ranges from the agent's cache, which is written 15 s after a change.
    await expect.poll(() => trimast('docker', 'doctor'), slowly).toMatch(/only this worker[\s\S]*accepted by iptables/);
  });

  test("pods are reachable again after a firewall reload and after a flush of the firewall's rules", async () => {
    await sh('ufw', 'ufw default reject routed; ufw default reject incoming; ufw reload');
    await sh('firewalld', 'rm /etc/firewalld/policies/*; firewall-cmd --reload');
    await sh('docker', 'iptables-legacy -F; iptables-legacy -X');
    await waitUntilServed(machines.machines);
  });

  test("reset removes Trimast's rules and keeps the administrator's", async () => {
    await Promise.all(['ufw', 'firewalld'].map((name) => trimast(name, 'reset', '--force')));
    const rules = await sh('ufw', 'iptables -S');
    expect(rules).not.toContain('TRIMAST');
    expect(rules).toContain('10250');
    const settings = await sh('firewalld', 'nft list ruleset; find /etc/firewalld');
    expect(settings).not.toMatch(/10\.128\.|trimast.*xml/);
    expect(settings).toContain('2222');
  });
});
