/** Tests pods that depend on the node's volume lease, with a real pod worker. */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { PersistentVolume, PersistentVolumeClaim, PodStatus } from '../../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import { isLeased, nodeLossAnnotation, stopEarlyMs } from '../../../volume-lease/terms.ts';
import { DEFAULT_VERIFICATION, ImageRecords } from '../../images/image-records.ts';
import type { WorkerContext } from '../../pod/context.ts';
import { ImagePuller } from '../../pod/pull-image.ts';
import type { WantedPod } from '../../pod/types.ts';
import { UserIds } from '../../pod/user-ids.ts';
import { PodWorker } from '../../pod/worker.ts';
import type { NodeApi } from '../../session/node-api.ts';
import { FakeRuntime } from '../../testing/fake-runtime.ts';
import { testPod } from '../../testing/pods.ts';
import { createNoStorage } from '../no-storage.ts';
import { VolumeLeases } from './volume-leases.ts';

let folder: string;
let clock: ManualClock;
let runtime: FakeRuntime;
let leases: VolumeLeases;
let worker: PodWorker | undefined;
let watchdogs: number;
/** The volume operations, in order. */
let volumes: string[];
let statuses: PodStatus[];
/** The pod as the API returns it. */
let known: WantedPod;

const pod = testPod({ volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] });
const bound = (word: string): PersistentVolume => ({
  metadata: { name: 'pv', annotations: { [nodeLossAnnotation]: word } },
});
const claim: PersistentVolumeClaim = { metadata: { name: 'data' } };

function newAgent(): VolumeLeases {
  const made = new VolumeLeases({
    folder,
    cgroupOf: () => '/cgroup of pod',
    mountsOf: () => ['/pods'],
    clock,
    logger: silentLogger,
    uptimeMs: () => clock.monotonicMs(),
    bootId: 'boot',
    watch: () => void watchdogs++,
  });
  const api = { get: async () => known } as unknown as NodeApi;
  made.start({ api, ask: () => undefined, changed: () => worker?.objectsChanged() });
  made.offered(true);
  return made;
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-lease-'));
  clock = new ManualClock(1_000_000);
  runtime = new FakeRuntime(() => clock.nowMs());
  watchdogs = 0;
  volumes = [];
  statuses = [];
  known = pod;
  leases = newAgent();
});
afterEach(async () => {
  worker?.abandon();
  await worker?.done;
  worker = undefined;
  leases.stop();
  rmSync(folder, { recursive: true, force: true });
});

function start(word: string): void {
  const storage = {
    ...createNoStorage(),
    prepare: async () => void volumes.push('mount'),
    removeVolumes: async () => void volumes.push('unmount'),
  };
  const context = {
    runtime,
    storage,
    probes: { sync: () => undefined, verdict: () => ({ started: true, ready: true }) },
    puller: new ImagePuller({
      runtime,
      records: new ImageRecords({ settings: DEFAULT_VERIFICATION, clock, logger: silentLogger }),
      signal: new AbortController().signal,
    }),
    clock,
    logger: silentLogger,
    node: {
      hostIp: '192.0.2.1',
      capacity: {},
      hostDns: { servers: [], searches: [], options: [] },
      clusterDns: [],
      allocatable: {},
    },
    objects: () => ({ claim: () => claim, volumeOfClaim: () => bound(word) }),
    admit: () => undefined,
    judgeResize: () => ({ verdict: 'fits' }),
    userIds: new UserIds(runtime),
    volumeLeases: leases,
    recordEvent: () => undefined,
    publish: (_pod: WantedPod, status: PodStatus) => statuses.push(status),
    gone: () => undefined,
  } as unknown as WorkerContext;
  worker = new PodWorker(pod, context);
  runtime.watch(() => worker?.wake());
}

const until = (check: () => boolean) => expect.poll(check).toBe(true);
async function settle(): Promise<void> {
  for (let i = 0; i < 50; i++) await new Promise((resolve) => setImmediate(resolve));
}
const grant = (epoch = 'e') => leases.take({ ...leases.ask()!, epoch, granted: true });
const starts = () => runtime.calls.filter((call) => call.startsWith('start ')).length;

it('a pod starts once the node has a volume lease, stops before the lease expires, and restarts with the next lease', async () => {
  start('move');
  await until(() => leases.has('uid-1'));
  await settle();
  expect(volumes).toEqual([]);
  expect(readFileSync(join(folder, 'pods/uid-1'), 'utf8')).toBe('cgroup /cgroup of pod\nmounts /pods\n');
  expect(watchdogs).toBe(1);
  grant();
  await until(() => starts() === 1);
  await until(() => statuses.at(-1)?.phase === 'Running');
  expect(isLeased({ status: statuses.at(-1) })).toBe(true);
  clock.advance(20_000 - stopEarlyMs);
  await until(() => volumes.includes('unmount'));
  expect(runtime.calls.some((call) => call.startsWith('stop'))).toBe(true);
  await settle();
  expect(starts()).toBe(1);
  expect(statuses.at(-1)?.phase).toBe('Running');
  grant('next');
  clock.advance(10_000);
  await until(() => starts() === 2);
  // Repeats are ignored, because the volumes may be refreshed in between.
  expect(volumes.filter((step, index) => step !== volumes[index - 1])).toEqual(['mount', 'unmount', 'mount']);
});

it('a pod that was replaced in the API while it waited for the lease mounts no volumes', async () => {
  known = { ...pod, metadata: { ...pod.metadata, uid: 'another' } };
  start('move');
  await until(() => leases.has('uid-1'));
  grant();
  await settle();
  expect(volumes).toEqual([]);
});

it('a pod whose volumes do not fail over on node loss needs no lease', async () => {
  start('stay');
  await until(() => starts() === 1);
  expect(leases.ask()).toBeUndefined();
  expect(isLeased({ status: statuses.at(-1) })).toBe(false);
});

it('the lease survives an agent restart, but not a reboot', async () => {
  start('move');
  await until(() => leases.has('uid-1'));
  grant();
  await until(() => starts() === 1);
  leases.stop();
  const next = newAgent();
  expect(next.mustLetGo('uid-1')).toBe(false);
  expect(next.ask()?.epoch).toBe('e');
  next.stop();
  const options = { folder, cgroupOf: () => '', mountsOf: () => [], clock, logger: silentLogger };
  const rebooted = new VolumeLeases({ ...options, uptimeMs: () => 5_000, bootId: 'other' });
  expect(rebooted.mustLetGo('uid-1')).toBe(true);
  expect(() => rebooted.check('uid-1')).toThrow('no master has confirmed');
  rebooted.forget('uid-1');
  expect(readdirSync(join(folder, 'pods'))).toEqual([]);
});
