/**
 * Tests the Debian package as master and worker on Debian 13 under QEMU, with what test machines cannot have: the
 * distribution's kernel, cgroup v2 and AppArmor. A test machine joins as a second node. The tests build on each other.
 */
import { randomUUID } from 'node:crypto';
import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { Guest } from '../support/debian-guest/guest.ts';
import { ensureGuestImage } from '../support/debian-guest/image.ts';
import { forbiddenFile, memoryLimitBytes, profile, profileName, workload } from '../support/debian-guest/workload.ts';
import { hasFailed } from '../support/failures.ts';
import { makeInstalledMachines } from '../support/machines/installed.ts';
import type { Machine } from '../support/machines/machine.ts';
import type { MachineSet } from '../support/machines/machine-set.ts';
import { run, succeeded } from '../support/machines/run.ts';

// An emulated CPU is at least ten times slower than the host's.
vi.setConfig({ testTimeout: 30 * 60_000, hookTimeout: 30 * 60_000 });
const slowly = { interval: 5_000, timeout: 15 * 60_000 };

const folder = mkdtempSync(join(tmpdir(), 'trimast-debian-guest-'));
const kubeconfig = join(folder, 'kubeconfig');
const mebibyte = 2 ** 20;
const reservedBytes = 1024 * mebibyte;
const podsCgroup = '/sys/fs/cgroup/trimast/kubepods';
let machines: MachineSet;
let peer: Machine;
let guest: Guest;
/** The files that were synced to the volume, and the Secrets of the same name and content. */
const saved = new Map<string, string>();

beforeAll(async () => {
  const image = await ensureGuestImage();
  machines = await makeInstalledMachines(folder, ['peer'], { packages: ['wireguard-tools', 'wireguard-go'] });
  peer = machines.get('peer');
  await peer.must('sh', '-ec', '[ -e /dev/net/tun ] || { mkdir -p /dev/net; mknod /dev/net/tun c 10 200; }');
  guest = await Guest.create(join(folder, 'guest'), image, machines);
  await guest.powerOn();
});

beforeEach(({ onTestFailed }) => {
  if (hasFailed()) throw new Error('an earlier step failed');
  onTestFailed(async () => {
    const { stdout, stderr } = await guest.run("journalctl -b -n 100 --no-pager -u 'trimast-*'");
    console.error(`${guest.consoleTail}\n${stdout}${stderr}`);
  });
});

afterAll(async () => {
  await guest?.kill();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Runs the host's kubectl, which costs the guest nothing to start. An emulated guest can stall for longer than kubectl
 * waits, so a call is repeated until it succeeds or its command in a pod fails.
 */
async function kubectl(args: readonly string[], input?: object): Promise<string> {
  const [program, ...rest] = machines.asClient([
    ...['timeout', '180', 'kubectl', '--kubeconfig', kubeconfig, '--cache-dir', join(folder, 'kubectl')],
    ...['--server', `https://${guest.address}:6443`, ...args],
  ]);
  const deadlineMs = performance.now() + slowly.timeout;
  for (;;) {
    const output = await run(program!, rest, input && JSON.stringify(input));
    const isFinal = output.code === 0 || output.stderr.includes('command terminated with exit code');
    if (isFinal || performance.now() > deadlineMs) return succeeded(['kubectl', ...args], output).trim();
    await delay(slowly.interval);
  }
}
const apply = (object: object) => kubectl(['apply', '--server-side', '--validate=false', '-f', '-'], object);
const get = async <T>(...args: string[]): Promise<T> => JSON.parse(await kubectl(['get', ...args, '-o', 'json']));
const inPod = (app: string, script: string) => kubectl(['exec', `${app}-0`, '--', 'sh', '-ec', script]);
/** Returns a shell command that downloads a file from an app, by the DNS name of its Service. */
const download = (app: string, file: string) => `timeout 60 wget -q -O - http://${app}/${file}`;
const identities = () => kubectl(['get', 'nodes,sts,svc,pvc,pv,secrets', '-o', 'jsonpath={.items[*].metadata.uid}']);

async function save(name: string): Promise<void> {
  const text = randomUUID();
  await apply({ apiVersion: 'v1', kind: 'Secret', metadata: { name }, data: { text: btoa(text) } });
  await inPod('store', `echo ${text} >/data/${name}; sync /data/${name} /data`);
  saved.set(name, text);
}

async function expectSavedData(): Promise<void> {
  for (const [name, text] of saved) {
    await expect.poll(() => inPod('client', download('store', name)), slowly).toBe(text);
    expect(atob((await get<{ data: { text: string } }>('secret', name)).data.text)).toBe(text);
  }
}

async function expectMemoryLimits(): Promise<void> {
  const { metadata } = await get<Pod>('pod', 'store-0');
  expect(await inPod('store', 'cat /sys/fs/cgroup/memory.max')).toBe(String(memoryLimitBytes));
  expect(await guest.sh(`cat ${podsCgroup}/burstable/pod${metadata!.uid}/memory.max`)).toBe(String(memoryLimitBytes));
  const totalBytes = 1024 * Number(await guest.sh("awk '/^MemTotal:/ { print $2 }' /proc/meminfo"));
  const limitBytes = Math.floor((totalBytes - reservedBytes) / mebibyte) * mebibyte;
  await expect.poll(() => guest.sh(`cat ${podsCgroup}/memory.max`), slowly).toBe(String(limitBytes));
}

async function expectConfinement(): Promise<void> {
  expect(await inPod('client', 'cat /proc/1/attr/current')).toBe('cri-containerd.apparmor.d (enforce)');
  expect(await inPod('store', 'cat /proc/1/attr/current')).toBe(`${profileName} (enforce)`);
  await inPod('client', `touch ${forbiddenFile}`);
  await expect(inPod('store', `touch /tmp/allowed ${forbiddenFile}`)).rejects.toThrow(
    `touch: ${forbiddenFile}: Permission denied`,
  );
}

/** Sends a mebibyte each way between pods on the two nodes, and finds it in the counters of the kernel's device. */
async function expectEncryptedTraffic(): Promise<void> {
  // A device of wireguard-go has the type tun.
  const findDevice = () => guest.sh('ip -brief link show type wireguard | cut -d " " -f 1');
  await expect.poll(findDevice, slowly).toMatch(/^trimast-wg\w+$/);
  const device = await findDevice();
  const transferred = async () => {
    const [, received, sent] = (await guest.sh(`wg show ${device} transfer`)).split('\t');
    return { received: Number(received), sent: Number(sent) };
  };
  for (const [from, to, counter] of [
    ['remote', 'client', 'received'],
    ['client', 'remote', 'sent'],
  ] as const) {
    const digest = await inPod(from, `head -c ${mebibyte} /dev/urandom | tee /data/random | sha256sum`);
    const before = await transferred();
    await expect.poll(() => inPod(to, `${download(from, 'random')} | sha256sum`), slowly).toBe(digest);
    expect((await transferred())[counter] - before[counter]).toBeGreaterThan(mebibyte);
  }
}

/** `doctor` rightly fails while the guest is too busy to answer its probes, so it runs until it exits with 0. */
async function expectDoctorToPass(): Promise<void> {
  await expect
    .poll(() => guest.sh('nice trimast doctor'), slowly)
    .toMatch(/ok +members[\s\S]*ok +ports[\s\S]*ok +encryption/);
}

/** Checks that everything works again after `interrupt`, without a repair or a further boot. */
async function expectRecoveryFrom(name: string, interrupt: () => Promise<void>): Promise<void> {
  await save(name);
  const before = await identities();
  await interrupt();
  const bootId = await guest.bootId();
  const reportedBootId = async () => (await get<Node>('node', guest.name)).status!.nodeInfo!.bootID;
  await expect.poll(reportedBootId, slowly).toBe(bootId);
  await expectSavedData();
  expect(await identities()).toBe(before);
  await expectMemoryLimits();
  await expectConfinement();
  await expectEncryptedTraffic();
  await expectDoctorToPass();
  expect(await guest.bootId()).toBe(bootId);
}

test('the guest is Debian 13 with its own kernel, systemd, cgroup v2 and AppArmor', async () => {
  expect(await guest.sh('. /etc/os-release; echo $ID $VERSION_ID')).toBe('debian 13');
  expect(await guest.sh('uname -r')).toMatch(/\+deb13-amd64$/);
  expect(await guest.sh('cat /proc/1/comm; systemctl is-system-running --wait')).toBe('systemd\nrunning');
  expect(await guest.sh('stat -f -c %T /sys/fs/cgroup')).toBe('cgroup2fs');
  expect(await guest.sh('aa-enabled; systemctl is-active apparmor')).toBe('Yes\nactive');
});

test('the package installs, init sets up a master and worker, and a second node joins', async () => {
  await guest.upload(globSync(join(folder, 'out/trimast*.deb'))[0]!, '/root/trimast.deb');
  await guest.sh('DEBIAN_FRONTEND=noninteractive apt-get install -qy /root/trimast.deb');
  await guest.sh('cat >agent.json', JSON.stringify({ systemReserved: { memory: String(reservedBytes) } }));
  // The add-ons would need a registry.
  const output = await guest.sh('trimast init --worker --encrypt-pod-traffic --agent-config agent.json --addons none');
  writeFileSync(kubeconfig, await guest.sh('cat /etc/trimast/kubeconfig'), { mode: 0o600 });
  await peer.must(.../trimast join \S+ --token worker\.\S+/.exec(output)![0].split(' '));
  await kubectl(['wait', '--for=condition=Ready', '--timeout=100s', `node/${guest.name}`, `node/${peer.name}`]);
});

test('a pod writes to a local volume, and another reads the file through DNS and a Service', async () => {
  await guest.sh(`cat >/etc/apparmor.d/${profileName}; apparmor_parser -r /etc/apparmor.d/${profileName}`, profile);
  await apply(workload(guest.name, peer.name));
  const phases = () => kubectl(['get', 'pods', '-o', 'jsonpath={.items[*].status.phase}']);
  await expect.poll(phases, slowly).toBe('Running Running Running');
  expect(await inPod('store', "grep ' /data ' /proc/mounts")).toMatch(/^\/dev\/loop\d+ \/data ext4 rw/);
  await save('first');
  await expectSavedData();
});

test("cgroup v2 has a pod's memory limit, and keeps all pods out of the reserved memory", expectMemoryLimits);

test("AppArmor confines pods with the runtime's profile or their own", expectConfinement);

test("pod traffic between the nodes passes through the kernel's WireGuard", expectEncryptedTraffic);

test('the agent restores sysctls that were changed', async () => {
  const wanted = { 'net.ipv4.ip_forward': 1, 'kernel.panic': 10, 'vm.overcommit_memory': 1 };
  const names = Object.keys(wanted);
  await guest.sh(`sysctl -w ${names.map((name) => `${name}=0`).join(' ')}`);
  await expect.poll(() => guest.sh(`sysctl -n ${names.join(' ')}`), slowly).toBe(Object.values(wanted).join('\n'));
});

test('doctor passes', expectDoctorToPass);

test('objects, pods and volume data return after a reboot', async () => {
  await expectRecoveryFrom('before-reboot', () => guest.reboot());
});

test('objects, pods and synced volume data return after QEMU is killed', async () => {
  await expectRecoveryFrom('before-kill', async () => {
    await guest.kill();
    await guest.powerOn();
  });
});
