/** Nodes behind Debian's ufw, firewalld and Docker's FORWARD policy, and what `trimast doctor` says about them. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, joinLine, launcher, workerPackages } from '../support/machines/masters.ts';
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
const doctor = async (name = 'ufw') => (await attempt(name, 'doctor')).stdout;
const workerLine = () => /trimast (join \S+ --token worker\.\S+)/.exec(initOutput)![1]!.split(' ');
const advisedCommands = (output: string) => /Unless the ports are open already: (.*)/.exec(output)![1]!;

async function configureAgent(name: string, settings: object): Promise<void> {
  const [machine, file] = [machines.get(name), '/etc/trimast/agent.json'];
  await machine.writeFile(file, JSON.stringify({ ...JSON.parse(await machine.readFile(file)), ...settings }));
}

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

  test('join refuses a machine with a network in the pod range', async () => {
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
  });

  test('the rules outlast a reload and a flush', async () => {
    await sh('ufw', 'ufw default reject routed; ufw default reject incoming; ufw reload');
    await sh('firewalld', 'firewall-cmd --reload');
    await sh('docker', 'iptables-legacy -F; iptables-legacy -X');
    await waitUntilServed(machines.machines);
  });

  test('doctor names a closed port and an MTU black hole', async () => {
    await sh('firewalld', 'firewall-cmd --remove-port=10250/tcp');
    await sh('docker', 'iptables-legacy -I INPUT -s 192.168.50.12 -m length --length 1401:65535 -j DROP');
    const closed = await attempt('ufw', 'doctor');
    expect(closed.code).toBe(1);
    expect(closed.stdout).toMatch(/TCP 10250 of .*192.168.50.12\)? is not reachable from master ufw, node docker/);
    await sh('firewalld', 'firewall-cmd --add-port=10250/tcp');
    expect(await doctor()).toContain('from firewalld to 192.168.50.13 are dropped silently; 1400 bytes pass');
    await sh('docker', 'iptables-legacy -D INPUT 1');
  });

  test('a closed tunnel port and a firewall that the agent may not edit are reported', async () => {
    for (const { name } of machines.machines) await configureAgent(name, { overlay: 'always' });
    await configureAgent('docker', { hostFirewall: 'never' });
    await trimast('ufw', 'upgrade', '--all');
    await waitFor('the rules to go', () => sh('docker', 'sleep 1; ! iptables-legacy -S | grep TRIMAST'));
    const report = await doctor();
    expect(report).toMatch(/failure +firewall +node docker: iptables-legacy drops by default/);
    expect(report).toMatch(/ok +ports/);
    expect(await trimast('ufw', 'net', 'explain', 'web:80')).toContain('firewall of node docker: DROPPED');
    expect(await trimast('ufw', 'get', 'events', '-A')).toContain('HostFirewall');
    expect(await doctor('docker')).toMatch(/only this worker[\s\S]*iptables-legacy drops by default/);
    await sh('firewalld', 'firewall-cmd --remove-port=4789/udp; conntrack -F');
    await sh('firewalld', /UDP 4789 of firewalld .*\n.*for example: (.*)/.exec(await doctor())![1]!);
    expect(await doctor()).toMatch(/ok +ports/);
  });

  test('without a leader, doctor checks the rest and writes a bundle without secrets', async () => {
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, stringData: { a: 'canary-value' } };
    await machines.get('ufw').writeFile('/root/secret.json', JSON.stringify(secret));
    await trimast('ufw', 'apply', '-f', '/root/secret.json');
    await trimast('ufw', 'backup', 'create');
    const second = machines.add('second');
    await second.powerOn();
    await trimast('second', ...joinLine(initOutput));
    expect(await doctor()).toMatch(/ok +ports[\s\S]*ok +mtu/);
    await second.powerOff();
    await expect.poll(() => doctor(), slowly).toContain('no master that answers knows a leader');
    const { stdout } = await attempt('ufw', 'doctor', '--bundle', '/root/bundle.tar.gz');
    console.log(
      stdout,
      await sh('ufw', 'tar tvf /root/bundle.tar.gz; tar xOf /root/bundle.tar.gz trimast-support/missing.json'),
    );
    expect(stdout).toMatch(/master second did not report[\s\S]*node docker: iptables-legacy[\s\S]*ok +backups/);
    expect(await sh('ufw', 'tar xOf /root/bundle.tar.gz trimast-support/missing.json')).toBe('{}');
    const content = await sh('ufw', 'tar xOf /root/bundle.tar.gz');
    const keyLines = (await sh('ufw', 'cat /etc/trimast/pki/*.key')).match(/^\S{40,}$/gm)!;
    const secrets = ['canary-value', btoa('canary-value'), 'exec httpd', workerLine()[3]!.split('.')[2]!, ...keyLines];
    expect(secrets.filter((text) => content.includes(text))).toEqual([]);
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
