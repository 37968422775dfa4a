/**
 * Simulates three small cloud machines installed from the Debian package. Each is a master and worker with 2 GiB, a 40
 * ms round trip to the others, 20 ms fsyncs and a FORWARD policy of DROP. Each in turn loses power without closing its
 * connections.
 */
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { writeFaults } from '../../src/cli/chaos/faults-file.ts';
import { delayLink, type LinkDelay } from '../../src/cli/chaos/link-delay.ts';
import { buildTool } from '../../src/cli/chaos/native-tool.ts';
import { waitFor } from '../support/cluster.ts';
import { makeHostRoot } from '../support/machines/host-root.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { joinLine, launcher, workerPackages } from '../support/machines/masters.ts';
import { must } from '../support/machines/run.ts';
import { clientResults, waitUntilServed, webWorkload } from '../support/machines/web-workload.ts';

const names = ['m1', 'm2', 'm3'];
const [memoryBytes, roundTripMs, syncMs] = [2 * 2 ** 30, 40, 20];
/**
 * The number of failed requests allowed per client and power failure. Requests in flight to the machine are lost with
 * it.
 */
const maxFailedRequests = 2;
const slowly = { interval: 2_000, timeout: 180_000 };
const work = mkdtempSync(join(tmpdir(), 'trimast-ordinary-'));
const shared = join(work, 'shared');
const delays = new Map<Machine, LinkDelay>();
let machines: MachineSet;

/** Applies the memory limit, firewall policy and link delay. Must be repeated after a power failure. */
async function constrain(machine: Machine): Promise<void> {
  machine.limitMemory(memoryBytes);
  await machine.must('iptables', '-P', 'FORWARD', 'DROP');
  const link = { namespacePath: machine.networkNamespace, device: 'eth0', delayMs: roundTripMs / 2, toolDir: shared };
  delays.set(machine, await delayLink(link));
}

async function install(machine: Machine): Promise<void> {
  await constrain(machine);
  await waitFor('systemd', () => machine.must('systemctl', 'is-active', 'basic.target'), 120_000);
  await machine.must('dpkg', '--install', join(shared, readdirSync(shared).find((name) => name.endsWith('.deb'))!));
  await machine.must('cp', join(shared, 'faults.so'), join(shared, 'faults'), '/var/lib');
  const shim = 'LD_PRELOAD=/var/lib/faults.so TRIMAST_FAULTS_FILE=/var/lib/faults TRIMAST_FAULTS_DIR=/var/lib/trimast';
  for (const unit of ['master', 'agent'])
    await machine.writeFile(
      `/etc/systemd/system/trimast-${unit}.service.d/disk.conf`,
      `[Service]\nEnvironment=${shim}\n`,
    );
  // The shim and its drop-ins must survive the power failures. Trimast has written nothing yet.
  await machine.must('sync', '--file-system', '/var/lib');
}

/**
 * Scales the Deployment and waits until all its pods report a ready container. Pods on a machine that is off count too,
 * because they keep their last container status.
 */
async function scale(from: Machine, replicas: number): Promise<void> {
  await waitFor('a write', () => from.must('trimast', 'scale', 'deployment', 'web', `--replicas=${replicas}`), 60_000);
  type Pod = { status: { containerStatuses?: { ready: boolean }[] } };
  const readiness = async () => {
    const pods: Pod[] = JSON.parse(await from.must('trimast', 'get', 'pods', '-l', 'app=web', '-o', 'json')).items;
    return pods.map(({ status }) => status.containerStatuses?.[0]?.ready);
  };
  await expect.poll(readiness, slowly).toEqual(Array(replicas).fill(true));
}

beforeAll(async () => {
  const root = join(work, 'root');
  await makeHostRoot(root, [...workerPackages, 'iptables', 'restic', 'systemd', 'systemd-sysv', 'dbus']);
  symlinkSync('iptables-nft', join(root, 'usr/sbin/iptables'));
  await must(launcher, ['package', '--quick', '--version', '1.0', '--out', shared]);
  await buildTool('faults', shared);
  writeFaults(join(shared, 'faults'), { clockOffsetMs: 0, disk: { type: 'slow', syncMs } });
  const options = { names, root, hostFolders: [shared], init: '/sbin/init', losesUnsyncedWrites: true };
  machines = await MachineSet.create(join(work, 'set'), options);
  await Promise.all(machines.machines.map(install));
  const first = machines.get('m1');
  const line = joinLine(await first.must('trimast', 'init', '--worker'));
  for (const machine of machines.machines.slice(1)) await machine.must('trimast', ...line, '--worker');
  await first.writeFile('/root/web.json', webWorkload(3));
  await first.must('trimast', 'apply', '-f', '/root/web.json');
  await waitUntilServed(machines.machines);
}, 900_000);

afterAll(async () => {
  await Promise.allSettled([...delays.values()].map((delay) => delay.remove()));
  await machines?.remove();
  rmSync(work, { recursive: true, force: true });
});

test('doctor reports the slow disks, the network latency and the firewall, but no failure', async () => {
  const { reports } = JSON.parse(await machines.get('m1').must('trimast', 'doctor', '-o', 'json'));
  expect(reports).toHaveLength(6);
  for (const { role, address, disk, paths, firewall } of reports) {
    expect(disk.medianSyncMs).toBeGreaterThanOrEqual(syncMs);
    // Checks only the node's report, because a master runs as an unprivileged user that may not read the firewall
    // rules.
    if (role === 'node') expect(firewall.firewalls).toMatchObject([{ filters: ['forward'], closed: [] }]);
    for (const path of paths) if (path.host !== address) expect(path.roundTripMs).toBeGreaterThanOrEqual(roundTripMs);
  }
});

test.for(names)(
  'while %s has no power, the Deployment scales and only a few requests to its Service fail',
  { timeout: 600_000 },
  async (name) => {
    const lost = machines.get(name);
    const others = machines.machines.filter((machine) => machine !== lost);
    const survivor = others[0]!;
    const before = await Promise.all(others.map(clientResults));
    const startedMs = performance.now();
    // Unplugs the network first. Otherwise the kernel would close the killed processes' connections.
    await lost.unplug();
    await lost.powerOff();
    await delays.get(lost)!.remove();
    delays.delete(lost);

    await expect.poll(() => survivor.must('trimast', 'get', 'node', name), slowly).toContain('NotReady');
    await scale(survivor, 5 + 2 * names.indexOf(name));
    const scaledSeconds = Math.round((performance.now() - startedMs) / 1000);
    await waitUntilServed(others);

    await lost.powerOn();
    await constrain(lost);
    await expect
      .poll(() => lost.must('trimast', 'doctor'), slowly)
      .toContain('there is a leader, and 6 members reported');
    await waitUntilServed(machines.machines);
    expect(await lost.must('find', '/var/lib/trimast', '-maxdepth', '2', '-name', 'corrupt-*')).toBe('');
    for (const [index, machine] of others.entries()) {
      const results = (await clientResults(machine)).slice(before[index]!.length);
      const failed = results.filter((result) => result === 'failed').length;
      console.log(
        `${name} off: scaled after ${scaledSeconds} s; ${failed} of ${results.length} requests from ${machine.name} failed`,
      );
      expect.soft(failed, results.join(' ')).toBeLessThanOrEqual(maxFailedRequests);
    }
  },
);
