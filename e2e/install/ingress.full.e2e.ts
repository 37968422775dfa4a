/**
 * Tests a website behind the default ingress, under load through the virtual address. Each of the three machines is a
 * master and a worker.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { traefikImage } from '../support/addon-images.ts';
import { waitFor } from '../support/cluster.ts';
import type { Machine } from '../support/machines/machine.ts';
import { MachineSet } from '../support/machines/machine-set.ts';
import { buildProgram, joinLine, launcher, makeWorkerRoot, trimastCommand } from '../support/machines/masters.ts';
import type { SiteReport } from '../support/site-load.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-ingress-'));
const virtual = '192.168.50.100';
const requestsPerSecond = 20;
const slowly = { interval: 3_000, timeout: 300_000 };
let machines: MachineSet;
let archive: string;

const run = (machine: Machine, ...args: string[]) =>
  machine.must('env', '-u', 'TRIMAST_ADDONS', ...trimastCommand, ...args);
const alive = () => machines.machines.find((machine) => machine.isOn)!;

function site(version: string): string {
  const labels = { app: 'web' };
  const container = {
    ...{ name: 'web', image: 'trimast.local/busybox:latest', imagePullPolicy: 'IfNotPresent' },
    command: [
      'sh',
      '-c',
      `mkdir /w && echo ${version} >/w/index.html && httpd -p 8080 -h /w && trap exit TERM && { sleep 1d & wait; }`,
    ],
    readinessProbe: { httpGet: { port: 8080 }, periodSeconds: 2, timeoutSeconds: 10 },
    lifecycle: { preStop: { sleep: { seconds: 5 } } },
  };
  const spread = { maxSkew: 1, topologyKey: 'kubernetes.io/hostname', whenUnsatisfiable: 'DoNotSchedule' };
  const topologySpreadConstraints = [
    { ...spread, labelSelector: { matchLabels: labels }, matchLabelKeys: ['pod-template-hash'] },
  ];
  const template = { metadata: { labels }, spec: { containers: [container], topologySpreadConstraints } };
  const paths = [{ path: '/', pathType: 'Prefix', backend: { service: { name: 'web', port: { number: 8080 } } } }];
  const items = [
    ['apps/v1', 'Deployment', { replicas: 3, selector: { matchLabels: labels }, template }],
    ['v1', 'Service', { selector: labels, ports: [{ port: 8080 }] }],
    ['networking.k8s.io/v1', 'Ingress', { rules: [{ host: 'shop.test', http: { paths } }] }],
  ].map(([apiVersion, kind, spec]) => ({ apiVersion, kind, metadata: { name: 'web' }, spec }));
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
}

async function deploy(version: string): Promise<void> {
  await alive().writeFile('/root/site.json', site(version));
  await run(alive(), 'addon', 'enable', 'site', '-f', '/root/site.json');
}

/**
 * Waits until the cluster has exactly six pods, all ready and none terminating. The site and Traefik have three each.
 */
async function settle(): Promise<void> {
  const states = async () => {
    const pods: Pod[] = JSON.parse(await run(alive(), 'get', 'pods', '-A', '-o', 'json')).items;
    return pods.map(({ metadata, status }) => !metadata?.deletionTimestamp && status?.containerStatuses?.[0]?.ready);
  };
  await expect.poll(states, slowly).toEqual(Array(6).fill(true));
}

async function holder(): Promise<Machine> {
  const holds = async (machine: Machine) =>
    machine.isOn && (await machine.must('ip', 'address')).includes(`${virtual}/`);
  return waitFor('a holder of the virtual address', async () => {
    for (const machine of machines.machines) if (await holds(machine)) return machine;
    return undefined;
  });
}

/**
 * Returns another machine whose master the holder's Traefik watches. Its loss is the hardest case, because no packet
 * tells Traefik that the watch has died. A new Traefik pod picks a master at random.
 */
async function watchedMachine(): Promise<Machine> {
  for (let attempt = 0; attempt < 15; attempt++) {
    const serving = await holder();
    const flows = await serving.must('conntrack', '-L', '-p', 'tcp', '--state', 'ESTABLISHED', '--dst-nat');
    const isWatched = ({ address }: Machine) => new RegExp(`src=${address} dst=\\S+ sport=6443 `).test(flows);
    const watched = machines.machines.find((one) => one !== serving && isWatched(one));
    if (watched) return watched;
    const namespace = ['-n', 'trimast-ingress'];
    const pods: Pod[] = JSON.parse(await run(serving, 'get', 'pods', ...namespace, '-o', 'json')).items;
    const { metadata } = pods.find(({ spec }) => spec?.nodeName === serving.name)!;
    await run(serving, 'delete', 'pod', metadata!.name!, ...namespace, '--grace-period=1');
    await settle();
  }
  throw new Error("the holder's Traefik never watched another machine's master");
}

async function underLoad(action: () => Promise<unknown>): Promise<SiteReport> {
  const load = join(import.meta.dirname, '../support/site-load.ts');
  const [program, ...args] = machines.asClient([
    process.execPath,
    load,
    virtual,
    'shop.test',
    String(requestsPerSecond),
  ]);
  const child = spawn(program!, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(child.stdout, 'data');
  const output = text(child.stdout);
  try {
    await delay(2_000);
    await action();
  } finally {
    child.stdin.end();
  }
  return JSON.parse(await output);
}

beforeAll(async () => {
  archive = await traefikImage();
  await buildProgram();
  const root = join(folder, 'root');
  await makeWorkerRoot(root);
  const options = { names: ['m1', 'm2', 'm3'], root, hostFolders: [dirname(launcher), dirname(archive)] };
  machines = await MachineSet.create(join(folder, 'set'), { ...options, losesUnsyncedWrites: true });
  const line = joinLine(await run(alive(), 'init', '--worker', '--virtual-address', virtual));
  for (const machine of machines.machines.slice(1)) await run(machine, ...line);
}, 900_000);

afterAll(async () => {
  await machines?.remove();
  rmSync(folder, { recursive: true, force: true });
}, 120_000);

test('init enables the ingress, which waits for its image and then serves the site', async () => {
  await expect
    .poll(() => run(alive(), 'addon', 'list'), slowly)
    .toMatch(/^ingress .* cannot pull docker.io\/library\/traefik/m);
  await Promise.all(machines.machines.map((machine) => run(machine, 'image', 'load', archive)));
  await deploy('one');
  await settle();
  await expect.poll(() => run(alive(), 'addon', 'list'), slowly).toMatch(/^ingress +built-in +Ready/m);
  expect(await run(alive(), 'get', 'ingress', 'web')).toContain(virtual);
}, 900_000);

async function expectNoFailure(action: () => Promise<unknown>): Promise<SiteReport> {
  const report = await underLoad(action);
  console.log(`${report.failures.length} of ${report.requests} failed, the slowest took ${report.slowestMs} ms`);
  expect(report.failures).toEqual([]);
  return report;
}

test('no request fails during a rolling update of the site', async () => {
  const { answers } = await expectNoFailure(async () => {
    await deploy('two');
    await expect.poll(() => run(alive(), 'get', 'deployment', 'web', '-o', 'json'), slowly).toContain('echo two');
    await delay(2_000);
    await settle();
  });
  expect(Object.keys(answers)).toEqual(['one', 'two']);
}, 900_000);

test('no request fails during a rolling update of Traefik', async () => {
  await expectNoFailure(async () => {
    await run(alive(), 'addon', 'enable', 'ingress', '--set', 'args=--log.level=WARN');
    const updated = async () => {
      const pods: Pod[] = JSON.parse(await run(alive(), 'get', 'pods', '-n', 'trimast-ingress', '-o', 'json')).items;
      return pods.map(({ spec }) => spec!.containers[0]!.args!.includes('--log.level=WARN'));
    };
    await expect.poll(updated, slowly).toEqual([true, true, true]);
    await settle();
  });
}, 900_000);

test('no request fails during trimast upgrade, which moves the virtual address', async () => {
  const first = await holder();
  await expectNoFailure(async () => {
    await run(alive(), 'upgrade', '--all');
    await delay(5_000);
  });
  expect((await holder()).name).not.toBe(first.name);
}, 900_000);

test.each(['another machine', 'the holder of the virtual address'])(
  'the site is back after %s loses power',
  async (which) => {
    const lost = await (which === 'another machine' ? watchedMachine() : holder());
    let [offMs, noticedMs] = [0, 0];
    const { requests, failures, slowestMs } = await underLoad(async () => {
      // Unplugs the network first. Otherwise the kernel would close the killed processes' connections.
      offMs = Date.now();
      await lost.unplug();
      await lost.powerOff();
      await expect.poll(() => run(alive(), 'get', 'node', lost.name).catch(String), slowly).toContain('NotReady');
      await delay(3_000);
      noticedMs = Date.now();
      await delay(5_000);
    });
    const backMs = Math.max(offMs, ...failures.map(({ beganMs }) => beganMs)) - offMs;
    console.log(`back after ${backMs} ms; ${failures.length} of ${requests} failed, the slowest took ${slowestMs} ms`);
    expect(failures.filter(({ beganMs }) => beganMs > noticedMs)).toEqual([]);
    if (which !== 'another machine') return;
    await lost.powerOn();
    await lost.daemon('trimast', ...trimastCommand, 'run');
    await expect.poll(() => run(alive(), 'get', 'node', lost.name), slowly).toMatch(/ Ready/);
    await settle();
  },
  900_000,
);
