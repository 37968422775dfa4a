/**
 * Runs `trimast doctor` on two machines, each a master and worker, under faults such as closed ports, an MTU black hole
 * and the lack of a leader.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeHostRoot } from '../support/machines/host-root.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, joinLine, launcher, workerPackages } from '../support/machines/masters.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-doctor-e2e-'));
const slowly = { interval: 2_000, timeout: 60_000 };
const canary = 'canary-value';
let machines: MachineSet;
let line: string[];

const sh = (name: string, script: string) => machines.get(name).must('sh', '-ec', script);
const attempt = (...args: string[]) => machines.get('m1').run(launcher, ...args);
const output = async (...args: string[]) => (await attempt(...args)).stdout;

beforeAll(async () => {
  const root = join(folder, 'root');
  await Promise.all([buildProgram(), makeHostRoot(root, [...workerPackages, 'iptables'])]);
  const hostFolders = [resolve(import.meta.dirname, '../..')];
  machines = await MachineSet.create(join(folder, 'set'), { names: ['m1', 'm2'], root, hostFolders });
  for (const machine of machines.machines) {
    await machine.writeFile('/root/agent.json', JSON.stringify({ overlay: 'always', hostFirewall: 'never' }));
    for (const tool of ['', '-save'])
      await machine.must('ln', '-s', `iptables-nft${tool}`, `/usr/sbin/iptables${tool}`);
  }
  const first = machines.get('m1');
  const asWorker = ['--worker', '--agent-config', '/root/agent.json'];
  line = joinLine(await first.must(launcher, 'init', ...asWorker));
  await machines.get('m2').must(launcher, ...line, ...asWorker);
  const container = {
    name: 'main',
    image: 'trimast.local/busybox:latest',
    imagePullPolicy: 'IfNotPresent',
    command: ['sleep', '3600'],
    env: [{ name: 'A', value: canary }],
  };
  const items = [
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'db' }, stringData: { a: canary } },
    { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'db' }, spec: { nodeName: 'm2', containers: [container] } },
  ];
  await first.writeFile('/root/db.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await first.must(launcher, 'apply', '-f', '/root/db.json');
  await first.must(launcher, 'backup', 'create');
});

afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test('reports closed ports, and the printed commands open them', async () => {
  await sh(
    'm2',
    'for rule in "-i lo" "-i trimast-vx" "-p tcp ! --dport 6444"; do iptables -A INPUT $rule -j ACCEPT; done',
  );
  await sh('m2', 'iptables -P INPUT DROP');
  const { code, stdout } = await attempt('doctor');
  expect(stdout).toMatch(/TCP 6444 of m2 .* from master m1, node m1: no answer[\s\S]*UDP 4789 of m2/);
  expect(code).toBe(1);
  for (const [, command] of stdout.matchAll(/for example: (.*)/g)) await sh('m2', command!);
  expect(await output('doctor')).toMatch(/ok +ports[\s\S]*ok +mtu/);
  await sh('m2', 'iptables -P INPUT ACCEPT; iptables -F INPUT');
});

test('a FORWARD policy of DROP that the agent may not change is reported in an event and by "net explain"', async () => {
  await expect.poll(() => output('net', 'explain', 'db:80'), slowly).toContain('It arrives.');
  await sh('m2', 'iptables -P FORWARD DROP');
  expect(await output('net', 'explain', 'db:80')).toMatch(/firewall of node m2: DROPPED[\s\S]*It does not arrive/);
  await expect.poll(() => output('get', 'events', '-A'), slowly).toContain('HostFirewall');
});

test('without a leader, doctor still runs its checks, and its support bundle is complete and holds no secrets', async () => {
  for (const name of ['m1', 'm2']) await sh(name, 'iptables -I INPUT -p tcp --dport 6445 -j DROP');
  await expect.poll(() => output('doctor'), slowly).toContain('no master that answers knows a leader');
  const stdout = await output('doctor', '--bundle', '/root/bundle.tar.gz');
  expect(stdout).toMatch(/TCP 6445 of m2[\s\S]*failure +firewall +node m2[\s\S]*ok +backups/);
  expect(await sh('m1', 'tar xOf /root/bundle.tar.gz trimast-support/missing.json')).toBe('{}');
  const content = await sh('m1', 'tar xOf /root/bundle.tar.gz');
  const keyLines = (await sh('m1', 'cat /etc/trimast/pki/*.key')).match(/^\S{40,}$/gm)!;
  const secrets = [canary, btoa(canary), line[3]!.split('.')[2]!, ...keyLines];
  expect(secrets.filter((text) => content.includes(text))).toEqual([]);
});

test('doctor reports an MTU black hole and the largest packet size that passes', async () => {
  await sh('m2', 'iptables -I INPUT -i eth0 -m length --length 1401:65535 -j DROP');
  expect(await output('doctor')).toContain('from m1 to 192.168.50.12 are dropped silently; 1400 bytes pass');
});
