/** Tests an agent that starts with cached pods, one of which belongs to a StatefulSet and may have been replaced. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ManualClock, systemClock } from '../lib/clock.ts';
import { silentLogger } from '../lib/logger.ts';
import { hollowMachine } from './node/machine.ts';
import { type NodeAgent, startNodeAgent } from './node-agent.ts';
import { MASTER_WAIT_MS } from './pod/start-gate.ts';
import { FakeDispatcher } from './testing/fake-dispatcher.ts';
import { FakeRuntime } from './testing/fake-runtime.ts';
import { testPod } from './testing/pods.ts';
import { createNoStorage } from './volumes/no-storage.ts';

const node = { apiVersion: 'v1', kind: 'Node', metadata: { name: 'node-1' } };
const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'db' }];
const db = testPod({}, { name: 'db-0', uid: 'db-0', ownerReferences });
const web = testPod({}, { name: 'web', uid: 'web' });

let folder: string;
let master: FakeDispatcher;
let runtime: FakeRuntime;
let agent: NodeAgent;
/** Runs the timers of at least `MASTER_WAIT_MS`. Shorter ones run in real time. */
let slowClock: ManualClock;
/** The pods whose volumes the current agent has prepared. */
let mounted: Set<string>;

async function startAgent(): Promise<void> {
  slowClock = new ManualClock();
  mounted = new Set();
  agent = await startNodeAgent({
    identity: { name: 'node-1', address: '192.0.2.1', port: 10250, labels: {}, machine: hollowMachine('node-1') },
    masters: [master.address],
    credentials: grpc.credentials.createInsecure(),
    runtime,
    storage: { ...createNoStorage(), prepare: async ({ metadata }) => void mounted.add(metadata.name) },
    wantedFile: join(folder, 'wanted.json'),
    facts: {
      seccompDir: '',
      clusterDns: [],
      clusterDomain: 'cluster.local',
      hostDns: { servers: [], searches: [], options: [] },
    },
    clock: {
      ...systemClock,
      setTimer: (delayMs, run) => (delayMs >= MASTER_WAIT_MS ? slowClock : systemClock).setTimer(delayMs, run),
    },
    logger: silentLogger,
  });
}

const running = () =>
  [...runtime.containers.values()].flatMap(({ state, podUid }) => (state === 'running' ? podUid : [])).sort();

async function until(check: () => boolean): Promise<void> {
  while (!check()) await new Promise((resolve) => setTimeout(resolve, 5));
}

/** Starts the agent after a power loss, and waits for the pod that needs no master. */
async function boot(): Promise<void> {
  while (running().length > 0) runtime.exit('app', 255);
  for (const id of runtime.sandboxes.keys()) await runtime.stopSandbox(id);
  expect(running()).toEqual([]);
  await startAgent();
  await until(() => running().includes('web'));
}

async function startMaster(...pods: (typeof db)[]): Promise<void> {
  master.set(node, ...pods);
  await master.start(master.address || undefined);
}

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'reboot-test-'));
  runtime = new FakeRuntime(Date.now);
  master = new FakeDispatcher();
  await startMaster(db, web);
  await startAgent();
  await until(() => running().length === 2);
  await agent.stop();
  master.stop();
});
afterEach(async () => {
  await agent.stop();
  master.stop();
  await rm(folder, { recursive: true });
});

test('a StatefulSet pod that was replaced while the node was off is neither mounted nor started', async () => {
  await boot();
  const { address } = master;
  master = Object.assign(new FakeDispatcher(), { address });
  await startMaster(web);
  await until(() => [...runtime.sandboxes.values()].every(({ pod }) => pod.uid === 'web'));
  expect([...mounted]).toEqual(['web']);
});

test('a StatefulSet pod starts once a master confirms it', async () => {
  await boot();
  expect(running()).toEqual(['web']);
  await startMaster();
  await until(() => running().includes('db-0'));
});

test('a StatefulSet pod starts after MASTER_WAIT_MS if no master is reachable', async () => {
  await boot();
  expect(running()).toEqual(['web']);
  slowClock.advance(MASTER_WAIT_MS);
  await until(() => running().includes('db-0'));
});

test.each(['UNAUTHENTICATED', 'PERMISSION_DENIED'] as const)(
  'a StatefulSet pod does not start while a master refuses the node with %s',
  async (code) => {
    master.refusal = grpc.status[code];
    await startMaster();
    const hellos = master.hellos.length;
    await boot();
    // The agent has handled a refusal by the time that it sends another Hello.
    await master.until(() => master.hellos.length >= hellos + 2);
    slowClock.advance(MASTER_WAIT_MS);
    const later = master.hellos.length + 1;
    await master.until(() => master.hellos.length >= later);
    expect([...mounted]).toEqual(['web']);
    master.refusal = undefined;
    await until(() => running().includes('db-0'));
  },
);

test('after an agent restart, a running StatefulSet pod keeps its containers and has its volumes prepared without a master', async () => {
  const containers = [...runtime.containers.keys()];
  await startAgent();
  await until(() => mounted.size === 2);
  expect([...runtime.containers.keys()]).toEqual(containers);
  expect(running()).toEqual(['db-0', 'web']);
});
