/**
 * Tests changing the IP addresses of machines. m1 and w1 run pods; m2 and m3 are masters only. The tests build on each
 * other.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, joinLine, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import { addressOf, gateway } from '../support/machines/network.ts';

const dir = mkdtempSync(join(tmpdir(), 'trimast-address-'));
const data = '/var/lib/trimast/master';
let machines: MachineSet;
let workerToken: string;

const trimast = (name: string, ...args: string[]) => machines.get(name).must(...trimastCommand, ...args);
const stderrOf = async (name: string, ...args: string[]) =>
  (await machines.get(name).run(...trimastCommand, ...args)).stderr;
const shell = (name: string, script: string) => machines.get(name).must('sh', '-c', script);
const get = (...args: string[]) => trimast('m1', 'get', ...args, '-o', 'json');
const masterLog = (name: string) => shell(name, 'cat /var/log/trimast/master.log');
const until = (read: () => Promise<string>, pattern: RegExp) =>
  waitFor(String(pattern), () => sleep(1_000).then(async () => pattern.test(await read())), 90_000);

async function renumber(name: string, index: number): Promise<string> {
  const address = addressOf(index);
  await shell(
    name,
    `ip -4 address flush dev eth0; ip address add ${address}/24 dev eth0; ip route replace default via ${gateway}`,
  );
  return address;
}

/** Reboots the machine with a new address. The shell script `prepare` runs before the machine's services start. */
async function reboot(name: string, index: number, prepare = ':'): Promise<void> {
  const machine = machines.get(name);
  await machine.powerOff();
  await machine.powerOn();
  await renumber(name, index);
  await shell(name, prepare);
  await machine.daemon('trimast', ...trimastCommand, 'run');
}

/**
 * Checks that the pod on `node` is reachable. Reading its logs checks that the node's certificate matches its address,
 * and the request from `from` checks the routes between nodes.
 */
async function expectPodReachable(node: string, from: string): Promise<void> {
  await until(() => trimast('m1', 'logs', `web-${node}`), /serving/);
  const { podIP } = JSON.parse(await get('pod', `web-${node}`)).status;
  await until(() => shell(from, `timeout 3 busybox wget -qO- http://${podIP}:8080/hosts`), /localhost/);
  await until(async () => String(await isPodReady(node)), /true/);
}

async function isPodReady(node: string): Promise<boolean> {
  const conditions: { type: string; status: string }[] = JSON.parse(await get('pod', `web-${node}`)).status.conditions;
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

beforeAll(async () => {
  await buildProgram();
  const root = join(dir, 'root');
  await makeWorkerRoot(root);
  const hostFolders = [resolve(import.meta.dirname, '../..')];
  const options = { names: ['m1', 'm2', 'm3', 'w1'], root, hostFolders, losesUnsyncedWrites: true };
  machines = await MachineSet.create(join(dir, 'set'), options);
  workerToken = /--token (worker\.\S+)/.exec(await trimast('m1', 'init', '--worker'))![1]!;
  await trimast('w1', 'join', addressOf(1), '--token', workerToken);
  const command = ['sh', '-c', 'echo serving; exec httpd -f -p 8080 -h /etc'];
  const containers = [{ name: 'main', image: 'trimast.local/busybox:latest', imagePullPolicy: 'Never', command }];
  const items = ['m1', 'w1'].map((nodeName) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `web-${nodeName}` },
    spec: { nodeName, containers },
  }));
  await machines.get('m1').writeFile('/tmp/pods.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
  await trimast('m1', 'apply', '-f', '/tmp/pods.json');
  await expectPodReachable('w1', 'm1');
});
beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => {
    for (const machine of machines.machines.filter(({ isOn }) => isOn))
      console.error(
        machine.name,
        (await machine.run('sh', '-c', 'cd /var/log/trimast; tail -n 15 master.log agent.log')).stdout,
      );
  }),
);
afterAll(async () => {
  await machines?.remove();
  rmSync(dir, { recursive: true, force: true });
});

test('a worker whose address changed is not Ready until set-address runs with a token', async () => {
  const address = await renumber('w1', 44);
  await until(() => get('node', 'w1'), /does not have its configured address/);
  await until(async () => String(await isPodReady('w1')), /false/);
  expect(await stderrOf('w1', 'set-address')).toContain('trimast token create');
  expect(await stderrOf('w1', 'set-address', addressOf(99))).toContain('not an address of this machine');
  expect(await trimast('w1', 'set-address', '--token', workerToken)).toContain(`Ready at ${address}`);
  await expectPodReachable('w1', 'm1');
});

test('set-address moves the only master to a new address, and set-address --master points the worker at it', async () => {
  const address = await renumber('m1', 41);
  expect(await stderrOf('m1', 'status')).toContain('trimast set-address');
  expect(await trimast('m1', 'set-address')).toContain(`--master ${address}`);
  await trimast('w1', 'set-address', '--master', address);
  expect(await shell('m1', 'grep server: /etc/trimast/kubeconfig')).toContain(address);
  await expectPodReachable('m1', 'w1');
});

test('one of three masters, which also runs pods, reboots with another address and keeps its data after set-address', async () => {
  const line = joinLine(await trimast('m1', 'token', 'create', '--master')).filter((word) => word !== '--worker');
  await Promise.all(['m2', 'm3'].map((name) => trimast(name, ...line)));
  await reboot('m1', 51);
  await until(() => masterLog('m1'), new RegExp(`does not have its configured address ${addressOf(41)}`));
  await until(() => get('node', 'm1'), /does not have its configured address/);
  await trimast('m1', 'set-address');
  expect(await trimast('m2', 'member', 'list')).toContain(addressOf(51));
  expect(await shell('m1', `ls ${data}`)).not.toContain('corrupt-');
  await expectPodReachable('m1', 'w1');
});

test('set-address also moves a master that lost its data and began a rebuild under its old address', async () => {
  await reboot('m2', 52, `rm -r ${data}`);
  await until(() => shell('m2', `cat ${data}/REBUILD`), /"fill"/);
  await trimast('m2', 'set-address');
  expect(await trimast('m3', 'member', 'list')).toContain(addressOf(52));
});

test('a master that changed address and missed writes and an election is rebuilt after set-address, once a quorum agrees', async () => {
  await renumber('m3', 53);
  await until(() => trimast('m1', 'token', 'create'), /token/);
  await machines.get('m2').powerOff();
  await until(
    async () => (await machines.get('m1').run(...trimastCommand, 'status')).stdout,
    /nobody leads|no leader/i,
  );
  await reboot('m2', 52);
  await trimast('m3', 'set-address');
  expect(await masterLog('m3')).toMatch(/keeps its data until a quorum agrees.*moved aside.*serves again/s);
});

test('when all current data is lost, recover uses the outdated data that a master had set aside', async () => {
  await Promise.all(['m1', 'm2'].map((name) => machines.get(name).burn()));
  await reboot('m3', 53, `rm -r ${data}/log`);
  await until(() => shell('m3', `cat ${data}/REBUILD`), /"join"/);
  expect(await trimast('m3', 'recover', '--yes')).toMatch(/corrupt-\w+, which was set aside \(out of date/);
  expect(await trimast('m3', 'get', 'pods')).toContain('web-w1');
});
