/**
 * Tests power cuts that lose unsynced writes on machines with systemd, during and after `init` and `join`, and after a
 * pod starts.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { waitFor } from '../support/cluster.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, joinLine, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const repository = resolve(import.meta.dirname, '../..');
const folder = mkdtempSync(join(tmpdir(), 'trimast-power-cut-'));
const timeoutMs = 180_000;
let machines: MachineSet;
let m1: Machine;
let m2: Machine;

beforeAll(async () => {
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root, ['systemd', 'systemd-sysv']);
  const options = { names: ['m1', 'm2'], root, init: '/sbin/init', hostFolders: [repository] };
  machines = await MachineSet.create(join(folder, 'set'), { ...options, losesUnsyncedWrites: true });
  [m1, m2] = [machines.get('m1'), machines.get('m2')];
});
beforeEach(async () => {
  await Promise.all([m1, m2].map((machine) => machine.burn().then(() => boot(machine))));
});
afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

const trimast = (machine: Machine, ...args: string[]) => machine.must(...trimastCommand, ...args);
const workerLine = (output: string) => /trimast (join \S+ --token worker\.\S+)/.exec(output)![1]!.split(' ');

async function boot(machine: Machine): Promise<void> {
  await machine.powerOn();
  const isUp = async () => (await machine.run('systemctl', 'is-active', 'basic.target')).code === 0;
  await waitFor('systemd', isUp, timeoutMs);
}

async function cut(...chosen: Machine[]): Promise<void> {
  await Promise.all(chosen.map((machine) => machine.powerOff()));
  await Promise.all(chosen.map(boot));
}

/**
 * Runs trimast with `args`, and cuts the power as soon as the shell condition holds. The condition must hold before the
 * command ends.
 */
async function cutWhen(machine: Machine, condition: string, args: readonly string[]): Promise<void> {
  const script = `"$@" & until ${condition}; do kill -0 $! || exit; sleep 0.05; done; kill -STOP $!; echo cut >&3; wait`;
  const [program, ...rest] = machine.entering(['sh', '-c', script, 'sh', ...trimastCommand, ...args]);
  const child = spawn(program!, rest, { stdio: ['ignore', 'ignore', 'pipe', 'pipe'] });
  let errors = '';
  child.stderr!.on('data', (text) => {
    errors += text;
  });
  const isCut = await Promise.race([
    once(child.stdio[3]!, 'data').then(() => true),
    once(child, 'close').then(() => false),
  ]);
  expect(isCut, `${args[0]} ended before "${condition}": ${errors}`).toBe(true);
  await cut(machine);
}

const emptyFiles = (machine: Machine) =>
  machine.must('find', '/etc/trimast', '/etc/systemd/system', '-type', 'f', '-size', '0');

async function apply(kind: string, name: string, rest: object): Promise<void> {
  await m1.writeFile('/root/object.json', JSON.stringify({ apiVersion: 'v1', kind, metadata: { name }, ...rest }));
  await waitFor('the API', () => trimast(m1, 'apply', '-f', '/root/object.json').then(() => true), timeoutMs);
}

async function runPod(name: string, node: Machine): Promise<void> {
  const command = ['sh', '-c', `touch /host/${name}; exec sleep infinity`];
  const container = { name, image: 'trimast.local/busybox', command, volumeMounts: [{ name, mountPath: '/host' }] };
  const volumes = [{ name, hostPath: { path: '/root' } }];
  const spec = { nodeName: node.name, terminationGracePeriodSeconds: 1, containers: [container], volumes };
  await apply('Pod', name, { spec });
  await node.must('timeout', `${timeoutMs / 1000}`, 'sh', '-c', `until [ -e /root/${name} ]; do sleep 1; done`);
}

test('in a simulated power cut, the disk loses a file that was not synced and keeps one that was', async () => {
  await m1.must('sh', '-ec', 'cd /root; echo lost >lost; echo kept >kept; sync kept .');
  await cut(m1);
  expect((await m1.run('cat', '/root/kept', '/root/lost')).stdout).toBe('kept\n');
});

test('keys, systemd units and a Secret survive a power cut right after init and join, and pods start', async () => {
  const output = await trimast(m1, 'init');
  await apply('Secret', 'kept', { stringData: { word: 'kept' } });
  await cut(m1);
  expect(await emptyFiles(m1)).toBe('');
  const secret = await waitFor('the Secret', () => trimast(m1, 'get', 'secret', 'kept', '-o', 'json'), timeoutMs);
  expect(atob(JSON.parse(secret).data.word)).toBe('kept');
  await trimast(m2, ...workerLine(output));
  await cut(m2);
  expect(await emptyFiles(m2)).toBe('');
  await runPod('first', m2);
}, 600_000);

test('pods start and stop after a power cut that follows a pod start, and after the sandbox image was removed', async () => {
  await trimast(m1, 'init', '--worker');
  await runPod('first', m1);
  // Syncs an unrelated file, which commits the names of all new files but not their content.
  await m1.must('sh', '-ec', 'echo >/root/other; sync /root/other');
  await cut(m1);
  const emptyPrograms = ['-type', 'f', '-size', '0', '(', '-name', 'pause', '-o', '-name', 'busybox', ')'];
  expect(await m1.must('find', '/var/lib/trimast/containerd', ...emptyPrograms)).toBe('');
  await runPod('second', m1);
  await trimast(m1, 'delete', 'pod', 'first', '--timeout=120s');
  expect(
    await m1.must('find', '/var/lib/cni', '/var/lib/trimast/agent/ipam/trimast', '-name', '*[0-9]', '-size', '0'),
  ).toBe('');

  const ctr = 'ctr --address /run/trimast/containerd.sock --namespace k8s.io images';
  await m1.must(
    'sh',
    '-ec',
    `${ctr} rm --sync $(${ctr} ls | awk '/pause/ { d = $3 } { n[$1] = $3 } END { for (i in n) if (n[i] == d) print i }')`,
  );
  await runPod('third', m1);
}, 600_000);

/**
 * Shell conditions for some of the on-disk states that `init` and `join` go through. The tests cut the power when each
 * one is met.
 */
const masterSteps = [
  '[ -e /etc/trimast/pki/ca.key ]',
  '[ -e /etc/trimast/master.json ]',
  '[ -e /var/lib/trimast/master/log ]',
];
const workerSteps = ['[ -S /run/trimast/containerd.sock ]', '[ -e /etc/trimast/agent.json ]'];

test('init completes when it is run again after power cuts', async () => {
  const args = ['init', '--worker'];
  for (const condition of [...masterSteps, ...workerSteps]) await cutWhen(m1, condition, args);
  expect(await trimast(m1, ...args)).toContain('trimast join');
  expect(JSON.parse(await m1.readFile('/etc/trimast/master.json'))).not.toHaveProperty('found');
  await runPod('first', m1);
  expect((await m1.run(...trimastCommand, ...args)).stderr).toContain('is a master already');
}, 600_000);

test('join completes when it is run again after power cuts, for a worker and then for a master', async () => {
  const output = await trimast(m1, 'init');
  for (const condition of workerSteps) await cutWhen(m2, condition, workerLine(output));
  await trimast(m2, ...workerLine(output));
  for (const condition of masterSteps) await cutWhen(m2, condition, joinLine(output));
  expect(await trimast(m2, ...joinLine(output))).toContain('m2 has caught up and votes');
  await runPod('first', m2);
}, 600_000);
