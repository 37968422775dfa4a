/**
 * Tests that a node group adds machines for pending pods in one step, and removes the machines when the pods are
 * deleted. TRIMAST_NODE_GROUP_PODS sets the number of pods. The default of 8 pods needs two machines, and 200 pods need
 * five. The time of each step is printed.
 */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Event, Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import { waitFor } from '../support/cluster.ts';
import { MachineCloud } from '../support/machines/cloud.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';

const podCount = Number(process.env.TRIMAST_NODE_GROUP_PODS ?? 8);
const requestMilli = podCount > 40 ? 24 : 240;
const machineCount = Math.ceil(podCount / Math.floor(1_000 / requestMilli));
const folder = mkdtempSync(join(tmpdir(), 'trimast-groups-'));
const steps: string[] = [];
const patienceMs = 300_000 + podCount * 2_000;
let startedMs = performance.now();
let machines: MachineSet;
let cloud: MachineCloud;

const note = (line: string) => steps.push(`${((performance.now() - startedMs) / 1_000).toFixed(1)} s: ${line}`);
const trimast = (...args: string[]) => machines.get('m1').must(...trimastCommand, ...args);
const asKubectl = (...args: string[]) => ['kubectl', '--kubeconfig', join(folder, 'kubeconfig'), ...args];
async function kubectl(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await machines.client(...asKubectl(...args));
  if (code !== 0) throw new Error(`kubectl ${args.join(' ')} ended with ${code}: ${stderr}`);
  return stdout;
}
const list = async <T>(...args: string[]) =>
  (JSON.parse(await kubectl('get', ...args, '-o', 'json')) as { items: T[] }).items;
/** Returns the running pods. Sleeps first, because constant polling would take the CPU that the pods need to start. */
async function running(): Promise<Pod[]> {
  await setTimeout(500);
  return (await list<Pod>('pods')).filter(({ status }) => status?.phase === 'Running');
}
/** Returns a Deployment and a disruption budget with the given `maxUnavailable`. */
const deployment = (name: string, replicas: number, maxUnavailable: number | string) => {
  const labels = { app: name };
  const container = {
    ...{ name: 'main', image: 'trimast.local/busybox:latest', imagePullPolicy: 'IfNotPresent' },
    ...{ command: ['sleep', '100000'], resources: { requests: { cpu: `${requestMilli}m` } } },
  };
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 0, containers: [container] } };
  const selector = { matchLabels: labels };
  return [
    { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name }, spec: { replicas, selector, template } },
    { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata: { name }, spec: { maxUnavailable, selector } },
  ];
};

/** Records every state of the budget through stock kubectl, as the current and desired numbers of healthy pods. */
function watchBudget(name: string): { readonly seen: [healthy: number, needed: number][]; end(): void } {
  const seen: [number, number][] = [];
  const output = '-o=jsonpath={.status.currentHealthy} {.status.desiredHealthy}{"\\n"}';
  const [program, ...args] = machines.asClient(asKubectl('get', 'pdb', name, '--watch', output));
  const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  let rest = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n');
    rest = lines.pop()!;
    for (const line of lines) seen.push(line.split(' ').map(Number) as [number, number]);
  });
  return { seen, end: () => void child.kill() };
}

/** Lists what the group's machines have left on this host, such as processes, mounts and network links. */
async function leftovers(): Promise<string[]> {
  const isOurs = (text: string) => text.includes(`${machines.id}-${cloud.group}-`);
  const processes = readdirSync('/proc').filter((pid) => {
    const file = `/proc/${pid}/cgroup`;
    return /^\d+$/.test(pid) && existsSync(file) && isOurs(readFileSync(file, 'utf8'));
  });
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8').split('\n').filter(isOurs);
  const cables = (await machines.client('ip', '-o', 'link')).stdout
    .split('\n')
    .filter((line) => line.includes(cloud.group));
  const folders = readdirSync(machines.folder).filter((name) => name.startsWith(cloud.group));
  return [...processes, ...mounts, ...cables, ...folders];
}

beforeAll(async () => {
  await buildProgram();
  await makeWorkerRoot(join(folder, 'root'));
  const hostFolders = [resolve(import.meta.dirname, '../..')];
  machines = await MachineSet.create(join(folder, 'set'), { names: ['m1'], root: join(folder, 'root'), hostFolders });
  let line: Promise<string> | undefined;
  const joinLine = () => (line ??= trimast('token', 'create'));
  cloud = new MachineCloud(machines, { join: joinLine, maxSize: machineCount + 2, cpus: 1, log: note });
  await cloud.listen();
  const settings = { address: cloud.address, emptyNodeMs: 5_000 };
  await machines.get('m1').writeFile('/root/cloud.json', JSON.stringify(settings));
  await trimast('init', '--cloud-config', '/root/cloud.json');
  writeFileSync(join(folder, 'kubeconfig'), await machines.get('m1').readFile('/etc/trimast/kubeconfig'));
});

afterAll(async () => {
  if (process.env.TRIMAST_NODE_GROUP_PODS) console.log(steps.join('\n'));
  cloud?.close();
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
});

test(
  'adds machines for all pods in one step, and removes them as disruption budgets allow',
  async () => {
    const items = [...deployment('web', podCount - 1, '10%'), ...deployment('stays', 1, 0)];
    const file = join(folder, 'pods.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    startedMs = performance.now();
    await kubectl('apply', '-f', file);
    await waitFor('all pods to run', async () => (await running()).length === podCount, patienceMs);
    note(`${podCount} pods run`);
    expect(steps.filter((step) => step.includes('grows')).map((step) => step.split(': ')[1])).toEqual([
      `pool grows by ${machineCount} to ${machineCount}`,
    ]);
    const staying = (await list<Pod>('pods', '-l', 'app=stays')).map(({ metadata }) => metadata!.uid);

    // Keeps some pods on each machine, although they would fit on fewer machines.
    const some = Math.ceil(podCount * 0.35);
    const byNode = Map.groupBy(await list<Pod>('pods', '-l', 'app=web'), ({ spec }) => spec!.nodeName!);
    const kept = [...byNode.values()].flatMap((pods) => pods.slice(0, Math.floor(some / machineCount)));
    const names = kept.map(({ metadata }) => `pod/${metadata!.name}`);
    await kubectl('annotate', ...names, 'controller.kubernetes.io/pod-deletion-cost=1');
    const budget = watchBudget('web');
    await kubectl('scale', 'deployment/web', `--replicas=${some - 1}`);
    note(`${some} pods are to stay`);
    const enough = Math.ceil(some / Math.floor(1_000 / requestMilli));
    await waitFor('machines to go', async () => cloud.machines.length === enough, patienceMs);
    await waitFor('all pods to run', async () => (await running()).length === some, patienceMs);
    budget.end();
    note(`${some} pods run on ${enough} machines`);
    expect(budget.seen.length).toBeGreaterThan(0);
    expect(budget.seen.filter(([healthy, needed]) => healthy < needed)).toEqual([]);
    const left = cloud.machines.map(({ name }) => name);
    expect((await list<Pod>('pods')).filter(({ spec }) => !left.includes(spec!.nodeName!))).toEqual([]);
    expect((await list<Pod>('pods', '-l', 'app=stays')).map(({ metadata }) => metadata!.uid)).toEqual(staying);

    await kubectl('delete', '--wait=false', '-f', file);
    note('all pods are to end');
    await waitFor('all machines to go', async () => cloud.machines.length === 0, patienceMs);
    note('no machine is left');
    await waitFor('their Nodes to go', async () => (await list<Node>('nodes')).length === 0, patienceMs);
    note('no Node is left');
    const moved = (await list<Event>('events')).filter(
      ({ reason, involvedObject }) => reason === 'ScaleDown' && involvedObject.kind === 'Pod',
    );
    note(`${moved.length} pods were moved, and the budget had ${budget.seen.length} states`);
    expect(moved.length).toBeGreaterThan(0);
    expect(await leftovers()).toEqual([]);
    expect(steps.filter((step) => step.includes('grows'))).toHaveLength(1);
  },
  4 * patienceMs,
);
