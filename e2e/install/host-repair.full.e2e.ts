/**
 * Damages an installed node in the ways that real hosts do. The agent must repair each fault, or name it in the Node's
 * `HostProblem` condition. The tests share one machine, and each leaves it healthy.
 */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Node } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-host-repair-'));
const timeoutMs = 120_000;
const testTimeoutMs = 600_000;
const reservations = '/var/lib/trimast/agent/ipam/trimast';
let machines: MachineSet;
let machine: Machine;

const trimast = (...args: string[]) => machine.must(...trimastCommand, ...args);
const shell = (script: string) => machine.must('sh', '-ec', script);
/** Polls inside the machine, which is much cheaper than entering it for every attempt. */
const until = (condition: string) =>
  machine.must('timeout', `${timeoutMs / 1000}`, 'sh', '-c', `until ${condition}; do sleep 1; done`);

async function boot(): Promise<void> {
  await machine.powerOn();
  await until('systemctl is-active basic.target');
}

async function cutPower(): Promise<void> {
  await machine.powerOff();
  await boot();
}

/** The pod creates /run/pods/NAME at each start, and serves its name over HTTP. */
async function createPod(name: string, hostPort?: number): Promise<void> {
  const script = `echo ${name} >/var/www/index.html; httpd -h /var/www; touch /host/${name}; exec sleep infinity`;
  const container = {
    name,
    image: 'trimast.local/busybox',
    command: ['sh', '-c', script],
    ports: [{ containerPort: 80, hostPort }],
    volumeMounts: [{ name, mountPath: '/host' }],
  };
  const volumes = [{ name, hostPath: { path: '/run/pods', type: 'DirectoryOrCreate' } }];
  const spec = { nodeName: machine.name, terminationGracePeriodSeconds: 1, containers: [container], volumes };
  await machine.writeFile(
    '/root/pod.json',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name }, spec }),
  );
  await waitFor('the API', () => trimast('apply', '-f', '/root/pod.json').then(() => true), timeoutMs);
}

const started = (name: string) => until(`[ -e /run/pods/${name} ]`);

async function condition(type: string) {
  const node: Node = JSON.parse(await trimast('get', 'node', machine.name, '-o', 'json'));
  return node.status?.conditions?.find((one) => one.type === type);
}

function conditionWith(type: string, status: string) {
  const find = async () => {
    const found = await condition(type);
    if (found?.status === status) return found;
    // Each attempt starts a program, so polling is slowed down.
    await shell('sleep 3');
    return undefined;
  };
  return waitFor(`${type}=${status}`, find, timeoutMs);
}

function removeSandboxImage(): Promise<string> {
  const images = 'ctr --address /run/trimast/containerd.sock --namespace k8s.io images';
  const names = `awk '/pause/ { d = $3 } { n[$1] = $3 } END { for (i in n) if (n[i] == d) print i }'`;
  return shell(`${images} rm --sync $(${images} ls | ${names})`);
}

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['systemd', 'systemd-sysv']);
  // The CNI plugin for host ports runs these programs, which the package links only when it is configured.
  for (const name of ['iptables', 'ip6tables']) symlinkSync('xtables-nft-multi', join(root, 'usr/sbin', name));
  const hostFolders = [resolve(import.meta.dirname, '../..')];
  const options = { names: ['m1'], root, init: '/sbin/init', hostFolders, losesUnsyncedWrites: true };
  machines = await MachineSet.create(join(folder, 'set'), options);
  machine = machines.get('m1');
  await boot();
  await machine.writeFile('/root/agent.json', JSON.stringify({ systemReserved: { memory: '512Mi' } }));
  await trimast('init', '--worker', '--agent-config', '/root/agent.json');
  await createPod('web');
  await started('web');
}, testTimeoutMs);
beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => console.log(await shell('journalctl -u trimast-agent -o cat -n 40 | cut -c1-600'))),
);
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test("a healthy node has no HostProblem condition, and its pods' cgroup excludes the reserved memory", async () => {
  expect(await condition('HostProblem')).toBeUndefined();
  const limit = await shell(
    'cd /sys/fs/cgroup; cat trimast/kubepods/memory.max || cat memory/trimast/kubepods/memory.limit_in_bytes',
  );
  expect(Number(limit)).toBeLessThanOrEqual(totalmem() - 512 * 2 ** 20);
});

test('IP forwarding is turned on again', async () => {
  await shell('echo 0 >/proc/sys/net/ipv4/ip_forward');
  await until('grep 1 /proc/sys/net/ipv4/ip_forward');
});

test(
  'a host port works again after the ruleset is flushed, and closes with its pod',
  async () => {
    const get = (host: string) => `timeout 3 busybox wget -qO- http://${host}:8081`;
    await createPod('ported', 8081);
    await started('ported');
    await shell('nft flush ruleset');
    for (const host of [machine.address, '127.0.0.1']) expect(await until(get(host))).toBe('ported\n');
    const outside = await machines.client('busybox', 'wget', '-qO-', `http://${machine.address}:8081`);
    expect(outside.stdout).toBe('ported\n');
    // From another pod, and from the pod itself.
    const fromPods = `for pod in /run/netns/cni-*; do nsenter --net=$pod ${get(machine.address)}; done`;
    expect(await shell(fromPods)).toBe('ported\nported\n');
    await trimast('delete', 'pod', 'ported', '--timeout=120s');
    await until('! nft list ruleset | grep 8081');
  },
  testTimeoutMs,
);

test(
  'a host without a resolver is reported, and a resolver that is configured later is used',
  async () => {
    await shell(': >/etc/resolv.conf; systemctl restart trimast-agent');
    expect(await conditionWith('HostProblem', 'True')).toMatchObject({ reason: 'NoUpstreamDns' });
    const status = await machine.run(...trimastCommand, 'status');
    expect(status.stdout + status.stderr).toContain('The host has no DNS server');
    const listen = `require('dgram').createSocket('udp4', (query) => fs.appendFileSync('/root/queries', query)).bind(53, '127.0.0.77')`;
    await machine.daemon('resolver', process.execPath, '-e', listen);
    await shell('echo nameserver 127.0.0.77 >/etc/resolv.conf; sync /etc/resolv.conf');
    const [clusterDns] = JSON.parse(await machine.readFile('/etc/trimast/agent.json')).clusterDns;
    await until(`timeout 3 busybox nslookup outside.test ${clusterDns}; grep -q outside /root/queries`);
    await conditionWith('HostProblem', 'False');
  },
  testTimeoutMs,
);

test(
  'after a power cut that follows a pod start, pods start and stop, and no dead sandbox keeps an address',
  async () => {
    await createPod('fresh');
    await started('fresh');
    // containerd forgets a sandbox like this one if its data directory is emptied.
    const forgotten = 'f'.repeat(64);
    const files = `${reservations}/192.0.2.9 /var/lib/cni/results/trimast-${forgotten}-eth0`;
    await shell(`printf '${forgotten}\\r\\neth0' | tee ${files}; sync ${files} ${reservations}`);
    await cutPower();
    await Promise.all([started('web'), started('fresh')]);
    await trimast('delete', 'pod', 'fresh', '--timeout=120s');
    expect(await shell(`ls ${reservations} | grep '^[0-9]'`)).toMatch(/^10\.\S+\n$/);
    expect(await shell('ls /var/lib/cni/results')).not.toContain(forgotten);
  },
  testTimeoutMs,
);

test(
  'a sandbox image whose program a power cut left empty is replaced',
  async () => {
    const snapshots = '/var/lib/trimast/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots';
    await shell(`file=$(ls ${snapshots}/*/fs/pause); rm $file; install /dev/null $file; sync $file $(dirname $file)`);
    await cutPower();
    await started('web');
  },
  testTimeoutMs,
);

test(
  'a removed sandbox image is imported again; if that fails, the node says so, and is not Ready once no pod runs',
  async () => {
    await removeSandboxImage();
    await createPod('second');
    await started('second');

    // The agent builds the image in a temporary directory.
    await machine.writeFile(
      '/etc/systemd/system/trimast-agent.service.d/tmp.conf',
      '[Service]\nEnvironment=TMPDIR=/absent\n',
    );
    await shell('sync -f /etc; systemctl daemon-reload; systemctl restart trimast-agent');
    await removeSandboxImage();
    await createPod('third');
    const problem = await conditionWith('HostProblem', 'True');
    expect(problem).toMatchObject({ reason: 'SandboxImageMissing', message: expect.stringContaining('/absent') });
    expect(await condition('Ready')).toMatchObject({ status: 'True' });

    await cutPower();
    await waitFor(
      'the node not to be Ready',
      async () => (await conditionWith('Ready', 'False')).reason === 'SandboxImageMissing',
      timeoutMs,
    );
    await shell('mkdir /absent');
    await conditionWith('Ready', 'True');
    await Promise.all(['web', 'second', 'third'].map(started));
    await conditionWith('HostProblem', 'False');
  },
  testTimeoutMs,
);
