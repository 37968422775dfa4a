/**
 * Tests a machine with systemd that is master and worker. A shutdown removes its pods from their Services and stops
 * them gracefully, but a restart of its systemd services does not.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../src/api/generated/types/discovery-v1.ts';
import { waitFor } from '../support/cluster.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { logAfterRestart, savingPods } from '../support/saving-pods.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-shutdown-'));
let machines: MachineSet;
let machine: Machine;

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['systemd', 'systemd-sysv']);
  const options = { names: ['m1'], root, init: '/sbin/init', hostFolders: [repository], losesUnsyncedWrites: true };
  machines = await MachineSet.create(join(folder, 'set'), options);
  machine = machines.get('m1');
  await waitFor('systemd', async () => (await machine.run('systemctl', 'is-active', 'basic.target')).code === 0);
});
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const trimast = (...args: string[]) => machine.must(...trimastCommand, ...args);
const statusOf = async (name: string) => (JSON.parse(await trimast('get', 'pod', name, '-o', 'json')) as Pod).status;
const log = () => machine.must('sh', '-c', 'cat /var/lib/trimast/agent/kubelet/pods/*/volumes/*/*/mount/log');

const nodeOf = async () => (JSON.parse(await trimast('get', 'nodes', '-o', 'json')) as { items: Node[] }).items[0]!;

async function endpointsReady(): Promise<string> {
  const { items } = JSON.parse(await trimast('get', 'endpointslices', '-o', 'json')) as { items: EndpointSlice[] };
  const slices = items.filter(({ metadata }) => metadata?.labels?.['kubernetes.io/service-name'] === 'web');
  return slices
    .flatMap(({ endpoints }) => endpoints ?? [])
    .map(({ conditions }) => conditions?.ready)
    .join();
}

/** A Service and its pod. On SIGTERM, the pod holds up the shutdown until the test releases it. */
const web = `
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: v1
kind: Pod
metadata: { name: web, labels: { app: web } }
spec:
  terminationGracePeriodSeconds: 200
  containers:
    - name: web
      image: trimast.local/busybox
      command: [sh, -c, "trap 'touch /host/stopping; until [ -e /host/release ]; do sleep 1; done; exit' TERM; sleep infinity & wait"]
      volumeMounts: [{ name: host, mountPath: /host }]
  volumes: [{ name: host, hostPath: { path: /root/web, type: DirectoryOrCreate } }]
`;

/**
 * Stands in for the service that logs out of iSCSI targets. It records which pod volumes are still mounted at that
 * point.
 */
const iscsiUnit = `
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/true
ExecStop=/bin/sh -c 'grep /agent/.*pods/ /proc/self/mounts >/root/mounted-at-logout; true'
`;

test("pods leave the endpoints and get their grace period at shutdown, and survive a restart of the machine's services", async () => {
  await trimast('init', '--worker', '--node-label', 'tier=db', '--node-taint', 'dedicated=db:PreferNoSchedule');
  expect(await nodeOf()).toMatchObject({
    metadata: { labels: { tier: 'db' } },
    spec: { taints: expect.arrayContaining([{ key: 'dedicated', value: 'db', effect: 'PreferNoSchedule' }]) },
  });
  await machine.writeFile('/root/web.yaml', web);
  await trimast('apply', '-f', '/root/web.yaml');
  await machine.writeFile('/root/pods.json', savingPods());
  await trimast('apply', '-f', '/root/pods.json');
  await waitFor('the store to start', async () => (await log()) === 'started\n', 120_000);
  await waitFor('the job to start', async () => (await statusOf('job'))?.phase === 'Running');
  await machine.writeFile('/etc/systemd/system/open-iscsi.service', iscsiUnit);
  // Reverts the agent's unit to the form that an earlier release wrote.
  await machine.must('sed', '-i', '/^After=remote-fs/d', '/etc/systemd/system/trimast-agent.service');
  await machine.must('systemctl', 'daemon-reload');
  await machine.must('systemctl', 'start', 'open-iscsi');
  await machine.must('systemctl', 'restart', 'trimast-containerd', 'trimast-agent');
  expect(await log()).toBe('started\n');
  const starts = () => machine.must('journalctl', '-u', 'trimast-agent', '--grep', 'agent runs', '-o', 'cat');
  await waitFor('the agent to run again', async () => (await starts()).trim().split('\n').length === 2);

  await waitFor('the endpoint to be ready', async () => (await endpointsReady()) === 'true');

  await machine.must('systemctl', 'poweroff');
  await waitFor('SIGTERM', async () => (await machine.run('test', '-e', '/root/web/stopping')).code === 0, 60_000);
  expect((await statusOf('web'))?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Ready', status: 'False', reason: 'NodeShutdown' }),
  );
  await waitFor('the pod to leave the endpoints', async () => (await endpointsReady()) === 'false');
  expect((await nodeOf()).status?.conditions).toContainEqual(
    expect.objectContaining({ type: 'Ready', status: 'False', message: 'node is shutting down' }),
  );
  await machine.must('touch', '/root/web/release');
  await waitFor('the machine to be off', async () => !machine.isOn, 120_000);
  await machine.powerOff();
  await machine.powerOn();
  expect(await machine.readFile('/root/mounted-at-logout')).toBe('');
  await waitFor('the store to start again', async () => (await log()).match(/started/g)?.length === 2, 120_000);
  expect(await log()).toBe(logAfterRestart);
  await waitFor('the job to fail', async () => (await statusOf('job'))?.phase === 'Failed');
  await waitFor('the endpoint to return', async () => (await endpointsReady()) === 'true', 120_000);
}, 480_000);

test('the agent re-enables IP forwarding, and forwards DNS queries to a resolver that is configured on the host later', async () => {
  const forwarding = '/proc/sys/net/ipv4/ip_forward';
  await machine.writeFile(forwarding, '0');
  await waitFor('forwarding', async () => (await machine.readFile(forwarding)) === '1\n');

  const listen = `require('dgram').createSocket('udp4', (query) => fs.appendFileSync('/root/queries', query)).bind(53, '127.0.0.77')`;
  await machine.daemon('resolver', process.execPath, '-e', listen);
  await machine.writeFile('/etc/resolv.conf', 'nameserver 127.0.0.77\n');
  const [clusterDns] = JSON.parse(await machine.readFile('/etc/trimast/agent.json')).clusterDns;
  await waitFor('the query to reach the new resolver', async () => {
    await machine.run('timeout', '3', 'busybox', 'nslookup', 'outside.test', clusterDns);
    return (await machine.readFile('/root/queries')).includes('outside');
  });
});

test("the agent's service starts without installing a package that is missing", async () => {
  await machine.writeFile('/usr/local/bin/apt-get', '#!/bin/sh\ntouch /root/apt-get-ran; exit 1\n');
  await machine.must('sh', '-ec', 'chmod +x /usr/local/bin/apt-get; rm /var/lib/dpkg/info/busybox-static.list');
  await machine.must('systemctl', 'restart', 'trimast-agent');
  const script =
    'test -e /root/apt-get-ran || grep -q node /proc/$(systemctl show --value -p MainPID trimast-agent)/cmdline';
  await waitFor('the launcher to finish', async () => (await machine.run('sh', '-c', script)).code === 0);
  expect((await machine.run('test', '-e', '/root/apt-get-ran')).code).toBe(1);
});
