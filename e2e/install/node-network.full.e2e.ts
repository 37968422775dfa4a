/** Tests `init`, `join` and `reset` with encrypted pod traffic behind a firewall, and with a third-party CNI plugin. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeHostRoot } from '../support/machines/host-root.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, launcher, workerPackages } from '../support/machines/masters.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-node-network-e2e-'));
const slowly = { interval: 2_000, timeout: 90_000 };
const timeoutMs = 400_000;
let machines: MachineSet;
let line: string[];

const sh = (name: string, script: string) => machines.get(name).must('sh', '-ec', script);
const doctor = async () => (await machines.get('m1').run(launcher, 'doctor')).stdout;

beforeAll(async () => {
  const root = join(folder, 'root');
  const packages = [...workerPackages, 'iptables', 'wireguard-tools', 'wireguard-go'];
  await Promise.all([buildProgram(), makeHostRoot(root, packages)]);
  const hostFolders = [resolve(import.meta.dirname, '../..')];
  machines = await MachineSet.create(join(folder, 'set'), { names: ['m1', 'm2'], root, hostFolders });
  for (const name of ['m1', 'm2'])
    await sh(name, '[ -e /dev/net/tun ] || { mkdir -p /dev/net; mknod /dev/net/tun c 10 200; }');
  const output = await machines.get('m1').must(launcher, 'init', '--worker', '--encrypt-pod-traffic');
  line = /trimast (join \S+ --token worker\.\S+)/.exec(output)![1]!.split(' ');
}, timeoutMs);

afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test('join refuses a machine without the wg command, and names the package to install', async () => {
  await sh('m2', 'mv /usr/bin/wg /usr/bin/wg.away');
  const { code, stderr } = await machines.get('m2').run(launcher, ...line);
  await sh('m2', 'mv /usr/bin/wg.away /usr/bin/wg');
  expect(stderr).toContain('install the package wireguard-tools');
  expect(code).toBe(1);
});

test('a machine that joins also encrypts pod traffic, and doctor reports its closed WireGuard port', {
  timeout: timeoutMs,
}, async () => {
  await sh('m2', 'for tool in "" -save -restore; do ln -s iptables-nft$tool /usr/sbin/iptables$tool; done');
  await sh(
    'm2',
    'iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -i eth0 -p tcp -j ACCEPT; iptables -P INPUT DROP',
  );
  const [, open] = /needs UDP 51884.*: (iptables.*)/.exec(await machines.get('m2').must(launcher, ...line))!;
  await expect.poll(doctor, slowly).toContain('UDP 51884 of m2');
  await sh('m2', open!);
  await expect.poll(doctor, slowly).toMatch(/ok +ports[\s\S]*ok +encryption/);
  expect(await sh('m2', 'ls /var/lib/kubelet/')).toContain('plugins_registry');
});

test('reset removes the WireGuard device, rules and key, and the kubelet symlink', { timeout: timeoutMs }, async () => {
  const traces = `ip link; ip rule; nft list tables; find /var/lib -maxdepth 4 -name private.key -o -name kubelet -type l
    cat /proc/[0-9]*/comm || true`;
  const patterns = [
    'trimast-wg',
    'lookup 51884',
    'trimast-wireguard',
    'private.key',
    '/var/lib/kubelet',
    'wireguard-go',
  ];
  const found = async () => {
    const text = await sh('m1', traces);
    return patterns.filter((pattern) => text.includes(pattern));
  };
  expect(await found()).toEqual(patterns);
  await machines.get('m1').must(launcher, 'reset', '--force');
  await expect.poll(found, slowly).toEqual([]);
});

test('with the built-in pod network disabled, a CNI plugin in the standard directories runs pods', {
  timeout: timeoutMs,
}, async () => {
  const machine = machines.get('m1');
  await machine.writeFile('/root/agent.json', JSON.stringify({ podNetwork: false }));
  const output = await machine.must(launcher, 'init', '--worker', '--agent-config', '/root/agent.json');
  expect(output).toContain('once a CNI plugin runs');
  await sh('m1', 'mv /opt/cni/bin/ptp /opt/cni/bin/other');
  const plugins = [{ type: 'other', ipam: { type: 'host-local', subnet: '10.77.0.0/24' } }];
  await machine.writeFile(
    '/etc/cni/net.d/10-other.conflist',
    JSON.stringify({ cniVersion: '0.4.0', name: 'other', plugins }),
  );
  const containers = [
    {
      name: 'main',
      image: 'trimast.local/busybox:latest',
      imagePullPolicy: 'IfNotPresent',
      command: ['sleep', '3600'],
    },
  ];
  await machine.writeFile(
    '/root/pod.json',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a' }, spec: { containers } }),
  );
  await machine.must(launcher, 'apply', '-f', '/root/pod.json');
  await expect.poll(() => machine.must(launcher, 'get', 'pods', '-o', 'wide'), slowly).toMatch(/Running.* 10\.77\.0\./);
});
