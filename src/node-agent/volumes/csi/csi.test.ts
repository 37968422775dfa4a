/** Tests the agent's CSI volumes against a fake driver, with real sockets and mounts. */
import { spawnSync } from 'node:child_process';
import { chmod, mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type {
  PersistentVolumeClaim,
  PersistentVolumeSpec,
  PodSpec,
  Volume,
} from '../../../api/generated/types/core-v1.ts';
import type { CSIDriver, CSINode } from '../../../api/generated/types/storage-v1.ts';
import { ApiError } from '../../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../../api/types.ts';
import { attachmentName } from '../../../api/volume-binding/attachment.ts';
import { type Clock, systemClock } from '../../../lib/clock.ts';
import { silentLogger } from '../../../lib/logger.ts';
import type { PodObjects } from '../../pod/env.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import { testContainer, testPod } from '../../testing/pods.ts';
import { unmountAll } from '../../testing/unmount-all.ts';
import { KubeletFolder } from '../kubelet-folder.ts';
import { createMounter } from '../mounts.ts';
import { createDiskStorage, type PodStorage } from '../pod-storage.ts';
import type { SeLinux } from '../selinux/host.ts';
import { NodeCapability } from './driver.ts';
import { CsiVolumes } from './index.ts';
import { FakeDriver, type FakeDriverOptions } from './testing/fake-driver.ts';

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;
const mounter = createMounter();
const name = 'disks.example.com';

let folder: string;
let objects: Map<string, TypedObject>;
let inUse: readonly string[];
let attachmentsRead: number;
let masterHears: () => Promise<void>;
/** Timers of 15 seconds or more are held here until a test fires them. */
let late: (() => void)[] = [];
const problems: string[] = [];
const running: { stop(): void }[] = [];

const clock: Clock = {
  ...systemClock,
  setTimer(delayMs, callback) {
    if (delayMs < 15_000) return systemClock.setTimer(delayMs, callback);
    late.push(callback);
    return () => {
      late = late.filter((one) => one !== callback);
    };
  },
};
const aMomentLater = () => {
  for (const callback of late.splice(0)) callback();
};

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'csi-test-'));
  objects = new Map();
  attachmentsRead = 0;
  problems.length = 0;
  masterHears = async () => undefined;
  put('nodes', { metadata: { name: 'node-1', uid: 'n1' } });
  put('csidrivers', { metadata: { name }, spec: { attachRequired: false } } as CSIDriver);
});
afterEach(async () => {
  for (const one of running.splice(0)) one.stop();
  // Retries, because connections that are still closing keep their directory busy for a moment.
  await eventually(async () => {
    await unmountAll(mounter, folder);
  });
  await rm(folder, { recursive: true });
});

/** Waits with a long timeout, because the host may be busy. */
const eventually = <T>(check: () => T | Promise<T>) => vi.waitFor(check, { timeout: 60_000, interval: 10 });

const keyOf = (resource: string, namespace = '', object = '') => `${resource}/${namespace}/${object}`;

function put(resource: string, object: TypedObject): void {
  objects.set(keyOf(resource, object.metadata?.namespace, object.metadata?.name), object);
}

/** An in-memory API. */
const api: NodeApi = {
  list: () => Promise.reject(new Error('not expected')),
  delete: () => Promise.reject(new Error('not expected')),
  async get<T>({ resource }: GroupVersionResource, one: { namespace?: string | undefined; name: string }) {
    if (resource === 'volumeattachments') attachmentsRead++;
    const found = objects.get(keyOf(resource, one.namespace, one.name));
    if (!found) throw new ApiError('NotFound', `${resource} "${one.name}" not found`);
    return found as T;
  },
  async create({ resource }, object) {
    put(resource, object);
    return object;
  },
  async update({ resource }, object) {
    put(resource, object);
    return object;
  },
  async merge<T>({ resource }: GroupVersionResource, one: { name: string }, patch: object) {
    const { metadata } = patch as TypedObject;
    const old = objects.get(keyOf(resource, '', one.name));
    put(resource, { ...old, metadata: { ...old?.metadata, ...metadata } });
    return objects.get(keyOf(resource, '', one.name)) as T;
  },
};

async function startAgent(seLinux?: SeLinux): Promise<PodStorage> {
  const kubelet = new KubeletFolder(join(folder, 'kubelet'));
  const issueToken = async ({ audience }: { audience: string }) => ({ token: `for ${audience}`, expiresAtMs: 0 });
  const drivers = new CsiVolumes({
    nodeName: 'node-1',
    folder: kubelet,
    mounter,
    seLinux,
    cluster: async () => ({ api, issueToken }),
    onVolumesInUse: async (names) => {
      inUse = names;
      await masterHears();
    },
    onProblem: (podUid, _reason, message) => void problems.push(`${podUid} ${message}`),
    clock,
    logger: silentLogger,
  });
  await drivers.start();
  running.push(drivers);
  return createDiskStorage({
    root: join(folder, 'pods'),
    memoryRoot: join(folder, 'secrets'),
    logsRoot: join(folder, 'logs'),
    clusterDomain: 'cluster.local',
    mounter,
    drivers,
  });
}

async function startDriver(more: Partial<FakeDriverOptions> = {}): Promise<FakeDriver> {
  const driver = new FakeDriver({ name, nodeId: 'one', root: join(folder, 'storage'), ...more });
  await driver.start(join(folder, 'kubelet/plugins_registry'));
  running.push(driver);
  await eventually(() => expect(driver.registered).toBe(true));
  return driver;
}

const drivers = () => (objects.get(keyOf('csinodes', '', 'node-1')) as CSINode | undefined)?.spec.drivers;

const claimed: Volume = { name: 'data', persistentVolumeClaim: { claimName: 'mine' } };

function podOf(uid: string, spec: Partial<PodSpec> = {}): WantedPod {
  const containers = [testContainer('app', { volumeMounts: [{ name: 'data', mountPath: '/data' }] })];
  return testPod({ volumes: [claimed], containers, ...spec }, { uid });
}

async function prepare(
  storage: PodStorage,
  pod: WantedPod,
  more: Partial<PersistentVolumeSpec['csi']> = {},
  accessModes = ['ReadWriteOnce'],
) {
  const csi = { driver: name, volumeHandle: 'vol', ...more };
  const spec = { csi, capacity: { storage: '2Gi' }, accessModes, mountOptions: ['noatime'] };
  const known: PodObjects = {
    configMap: () => undefined,
    secret: () => undefined,
    claim: () => objects.get('persistentvolumeclaims/default/mine') ?? { status: { phase: 'Bound' } },
    volumeOfClaim: () => ({ metadata: { name: 'pv' }, spec }),
  };
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  await storage.prepare(pod, { pod, podIps: [], hostIp: '192.0.2.1', nodeName: 'n', allocatable }, known);
}

async function shownTo(storage: PodStorage, pod: WantedPod): Promise<string> {
  const container = pod.spec.containers[0]!;
  const [mount] = await storage.mounts({
    pod,
    container,
    attempt: 0,
    env: [],
    podIps: [],
    hasRecursiveReadOnly: false,
  });
  return mount!.hostPath;
}

const methods = (driver: FakeDriver) => driver.calls.map(({ method }) => method.replace(/^node|Volume$/g, ''));

describe.skipIf(!canMount)('CSI volumes', () => {
  it('a driver is reported to the cluster when its socket appears, and removed when it disappears', async () => {
    await startAgent();
    const driver = await startDriver({ segments: { 'example.com/rack': 'r1' }, maxVolumes: 7 });
    const entry = { name, nodeID: 'one', topologyKeys: ['example.com/rack'], allocatable: { count: 7 } };
    await eventually(() => expect(drivers()).toEqual([entry]));
    expect(objects.get('nodes//node-1')?.metadata?.labels).toEqual({ 'example.com/rack': 'r1' });
    expect(objects.get('nodes//node-1')?.metadata?.annotations).toEqual({
      'csi.volume.kubernetes.io/nodeid': `{"${name}":"one"}`,
    });
    driver.stop();
    await rm(join(folder, `kubelet/plugins_registry/${name}-reg.sock`), { force: true });
    await eventually(() => expect(drivers()).toEqual([]));
  });

  it('a driver is queried for its volume limit again if its CSIDriver sets an update period', async () => {
    put('csidrivers', { metadata: { name }, spec: { nodeAllocatableUpdatePeriodSeconds: 60 } } as CSIDriver);
    await startAgent();
    const driver = await startDriver({ maxVolumes: 7 });
    await eventually(() => expect(drivers()?.[0]?.allocatable).toEqual({ count: 7 }));
    driver.maxVolumes = 5;
    aMomentLater();
    await eventually(() => expect(drivers()?.[0]?.allocatable).toEqual({ count: 5 }));
  });

  it('fsGroup is applied to an inline volume with an fsType', async () => {
    put('csidrivers', { metadata: { name }, spec: { volumeLifecycleModes: ['Ephemeral'] } } as CSIDriver);
    const storage = await startAgent();
    await startDriver();
    const volumes = [{ name: 'data', csi: { driver: name, fsType: 'ext4' } }];
    const pod = podOf('a', { volumes, securityContext: { fsGroup: 1234 } });
    await prepare(storage, pod);
    expect((await stat(await shownTo(storage, pod))).gid).toBe(1234);
  });

  it("an emptyDir is stored at kubelet's path, survives an agent restart, and is removed with the pod", async () => {
    const storage = await startAgent();
    const scratch = { name: 'data', emptyDir: {} };
    const pod = podOf('uid-1');
    const plain = { ...pod, spec: { ...pod.spec, volumes: [scratch] } };
    await prepare(storage, plain);
    await writeFile(join(await shownTo(storage, plain), 'file'), 'kept');
    await prepare(await startAgent(), plain);
    const directory = join(folder, 'kubelet/pods/uid-1/volumes/kubernetes.io~empty-dir/data');
    expect(await readFile(join(directory, 'file'), 'utf8')).toBe('kept');
    expect(storage.localVolume(plain, scratch)).toBe(directory);
    await storage.remove(plain.metadata);
    expect(await readdir(join(folder, 'kubelet/pods'))).toEqual([]);
  });

  it('a volume is staged once and published to each pod, and both are undone, also after an agent restart', async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const [one, two] = [podOf('uid-1'), podOf('uid-2')];
    await prepare(storage, one);
    await prepare(storage, two);
    await writeFile(join(await shownTo(storage, one), 'file'), 'kept');
    expect(await readFile(join(await shownTo(storage, two), 'file'), 'utf8')).toBe('kept');
    expect(methods(driver)).toEqual(['Stage', 'Publish', 'Publish']);
    // The state left by an agent that exits after removing a pod's last volume, but before its directories.
    await mkdir(join(folder, 'kubelet/pods/uid-0/volumes/kubernetes.io~csi'), { recursive: true });
    const next = await startAgent();
    await eventually(() => next.remove(one.metadata));
    expect(methods(driver).slice(3)).toEqual(['Unpublish']);
    await next.removeVolumes('uid-2');
    await next.remove(two.metadata);
    expect(methods(driver).slice(4)).toEqual(['Unpublish', 'Unstage']);
    expect(await readFile(join(driver.folderOf('vol'), 'file'), 'utf8')).toBe('kept');
    expect(await readdir(join(folder, 'kubelet/pods'))).toEqual([]);
    expect(await readdir(join(folder, `kubelet/plugins/kubernetes.io/csi/${name}`))).toEqual([]);
  });

  it('a ReadWriteOncePod volume is not published to a second pod until the first has released it', async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const [one, two] = [podOf('uid-1'), podOf('uid-2')];
    const accessModes = ['ReadWriteOncePod'];
    await prepare(storage, one, {}, accessModes);
    await expect(prepare(storage, two, {}, accessModes)).rejects.toThrow('already in use by another pod');
    await storage.remove(one.metadata);
    await prepare(storage, two, {}, accessModes);
    expect(methods(driver)).toEqual(['Stage', 'Publish', 'Unpublish', 'Unstage', 'Stage', 'Publish']);
  });

  it('a missing, failing or hanging driver is reported, and a hanging call does not block another volume', async () => {
    const storage = await startAgent();
    const pod = podOf('uid-1');
    await expect(prepare(storage, pod)).rejects.toThrow(
      `driver name ${name} not found in the list of registered CSI drivers`,
    );
    const driver = await startDriver();
    await Promise.all(['vol', 'other'].map((volume) => mkdir(driver.folderOf(volume))));
    driver.failures.set('nodeStageVolume', { code: status.INTERNAL, details: 'the disk is on fire' });
    await expect(prepare(storage, pod)).rejects.toThrow('rpc error: code = Internal desc = the disk is on fire');
    driver.failures.set('nodeStageVolume', 'hangs');
    const hanging = prepare(storage, pod).catch(() => undefined);
    await eventually(() => expect(methods(driver)).toEqual(['Stage', 'Stage']));
    aMomentLater();
    const waits = `MountVolume.SetUp waits for volume "pv": driver "${name}" has not finished after 15 s`;
    await eventually(() => expect(problems).toEqual([`uid-1 ${waits}`]));
    driver.failures.clear();
    await prepare(storage, podOf('uid-2'), { volumeHandle: 'other' });
    expect(methods(driver)).toEqual(['Stage', 'Stage', 'Stage', 'Publish']);
    for (const one of running.splice(0)) one.stop();
    await hanging;
  });

  it("a driver receives secrets, pod info and tokens, and the volume gets the pod's fsGroup", async () => {
    const about: CSIDriver = {
      metadata: { name },
      spec: {
        attachRequired: false,
        podInfoOnMount: true,
        fsGroupPolicy: 'File',
        tokenRequests: [{ audience: 'vault' }],
      },
    };
    put('csidrivers', about);
    const data = { password: Buffer.from('hunter2').toString('base64') };
    put('secrets', { metadata: { namespace: 'storage', name: 'login' }, data } as TypedObject);
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const pod = podOf('uid-1', { securityContext: { fsGroup: 4000 } });
    const nodeStageSecretRef = { namespace: 'storage', name: 'login' };
    await prepare(storage, pod, { nodeStageSecretRef, volumeAttributes: { a: 'b' }, readOnly: false });
    const [stage, publish] = driver.calls.map(({ request }) => request);
    expect(stage).toMatchObject({ secrets: { password: 'hunter2' }, volumeContext: { a: 'b' } });
    expect(stage).toMatchObject({ volumeCapability: { accessType: { value: { mountFlags: ['noatime'] } } } });
    const tokens = { vault: { token: 'for vault', expirationTimestamp: '1970-01-01T00:00:00.000Z' } };
    expect(publish).toMatchObject({
      secrets: {},
      volumeContext: {
        a: 'b',
        'csi.storage.k8s.io/pod.name': 'web',
        'csi.storage.k8s.io/ephemeral': 'false',
        'csi.storage.k8s.io/serviceAccount.tokens': JSON.stringify(tokens),
      },
    });
    expect((await stat(driver.folderOf('vol'))).gid).toBe(4000);
  });

  it("each new pod's fsGroup is applied, but file modes are kept if a pod with that group already uses the volume", async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    const [file, outside] = [join(driver.folderOf('vol'), 'file'), join(folder, 'outside')];
    await mkdir(driver.folderOf('vol'));
    for (const path of [file, outside]) await writeFile(path, '', { mode: 0o600 });
    await symlink(outside, join(driver.folderOf('vol'), 'link'));
    const start = async (uid: string, fsGroup?: number) => {
      await prepare(storage, podOf(uid, { securityContext: { fsGroup } }), { fsType: 'ext4' });
      const { gid, mode } = await stat(file);
      return [gid, mode & 0o777];
    };
    expect(await start('uid-1')).toEqual([0, 0o600]);
    expect(await start('uid-2', 4000)).toEqual([4000, 0o660]);
    await chmod(file, 0o600);
    expect(await start('uid-3', 4000)).toEqual([4000, 0o600]);
    expect(await start('uid-4', 5000)).toEqual([5000, 0o660]);
    expect(await stat(outside)).toMatchObject({ gid: 0, mode: 0o100600 });
  });

  describe('with seLinuxMount', () => {
    const seLinux: SeLinux = { fileContext: 'u:r:t:s0', storesLabels: async () => false };
    const labeled = (uid: string, level: string) => podOf(uid, { securityContext: { seLinuxOptions: { level } } });
    const hasContext = ({ calls }: FakeDriver) =>
      calls.map(({ request }) => JSON.stringify(request).includes('"context=\\"u:r:t:s0:c1,c2\\""'));
    beforeEach(() => {
      put('csidrivers', { metadata: { name }, spec: { attachRequired: false, seLinuxMount: true } } as CSIDriver);
    });

    it("a volume is mounted with the pod's label, and a pod with another label waits until the first is gone", async () => {
      const storage = await startAgent(seLinux);
      const driver = await startDriver();
      await mkdir(driver.folderOf('vol'));
      const [first, other] = [labeled('a', 's0:c1,c2'), labeled('b', 's0:c3')];
      await prepare(storage, first);
      await expect(prepare(storage, other)).rejects.toThrow('conflicting SELinux labels of volume "pv"');
      expect(hasContext(driver)).toEqual([true, true]);
      await storage.remove(first.metadata);
      await prepare(storage, other);
    });

    it('a new pod shares a mount that was created without SELinux support', async () => {
      const earlier = await startAgent();
      const driver = await startDriver();
      await mkdir(driver.folderOf('vol'));
      await prepare(earlier, labeled('a', 's0:c1,c2'));
      const storage = await startAgent(seLinux);
      await eventually(() => prepare(storage, labeled('b', 's0:c1,c2')));
      expect(hasContext(driver)).not.toContain(true);
    });
  });

  it('fsGroup is applied to a ReadWriteOncePod volume by default', async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const pod = podOf('uid-1', { securityContext: { fsGroup: 4000 } });
    await prepare(storage, pod, { fsType: 'ext4' }, ['ReadWriteOncePod']);
    expect((await stat(driver.folderOf('vol'))).gid).toBe(4000);
  });

  it('a claim that a pod lists twice is mounted both read-only and writable', async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const volumes = [{ name: 'ro', persistentVolumeClaim: { claimName: 'mine', readOnly: true } }, claimed];
    const container = testContainer('app', { volumeMounts: volumes.map(({ name }) => ({ name, mountPath: name })) });
    const pod = podOf('uid-1', { volumes, containers: [container] });
    await prepare(storage, pod);
    const request = { pod, container, attempt: 0, env: [], podIps: [], hasRecursiveReadOnly: false };
    const [readOnly, writable] = await storage.mounts(request);
    expect([readOnly?.readOnly, writable?.readOnly]).toEqual([true, false]);
    expect(driver.calls.filter(({ request }) => request.readonly)).toEqual([]);
    await writeFile(join(writable!.hostPath, 'file'), '');
  });

  it("a pod has a directory in kubelet's pods directory even without volumes, and volume records use kubelet's field names", async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const pods = [podOf('uid-1'), podOf('uid-2', { volumes: [] })];
    for (const pod of pods) await prepare(storage, pod);
    expect(await readdir(join(folder, 'kubelet/pods'))).toEqual(['uid-1', 'uid-2']);
    const record = await readFile(
      join(folder, 'kubelet/pods/uid-1/volumes/kubernetes.io~csi/pv/vol_data.json'),
      'utf8',
    );
    expect(JSON.parse(record)).toMatchObject({ driverName: name, volumeHandle: 'vol', specVolID: 'pv' });
    for (const pod of pods) await storage.remove(pod.metadata);
    expect(await readdir(join(folder, 'kubelet/pods'))).toEqual([]);
  });

  it('a volume is mounted with its attachment metadata, and is reported as in use until the pod releases it', async () => {
    put('csidrivers', { metadata: { name }, spec: {} } as CSIDriver);
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const pod = podOf('uid-1');
    const prepared = prepare(storage, pod);
    const attachment = attachmentName({ driver: name, volumeHandle: 'vol' }, 'node-1');
    const status = { attached: true, attachmentMetadata: { device: '7' } };
    put('volumeattachments', { metadata: { name: attachment }, status } as TypedObject);
    await prepared;
    expect(driver.calls.map(({ request }) => request.publishContext)).toEqual([{ device: '7' }, { device: '7' }]);
    await eventually(() => expect(inUse).toEqual([`kubernetes.io/csi/${name}^vol`]));
    await storage.remove(pod.metadata);
    await eventually(() => expect(inUse).toEqual([]));
  });

  it('a driver is not called before a master knows that the volume is in use, nor while the volume is being detached', async () => {
    put('csidrivers', { metadata: { name }, spec: {} } as CSIDriver);
    const attachment = attachmentName({ driver: name, volumeHandle: 'vol' }, 'node-1');
    const metadata = { name: attachment, deletionTimestamp: new Date(0).toISOString() };
    put('volumeattachments', { metadata, status: { attached: true } } as TypedObject);
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    const heard = Promise.withResolvers<void>();
    masterHears = () => heard.promise;
    const prepared = prepare(storage, podOf('uid-1'));
    await eventually(() => expect(inUse).toEqual([`kubernetes.io/csi/${name}^vol`]));
    expect(attachmentsRead).toBe(0);
    heard.resolve();
    await eventually(() => expect(attachmentsRead).toBeGreaterThan(1));
    expect(driver.calls).toEqual([]);
    put('volumeattachments', { metadata: { name: attachment }, status: { attached: true } } as TypedObject);
    await prepared;
    expect(methods(driver)).toEqual(['Stage', 'Publish']);
  });

  it('the file system is expanded after its volume, and the claim is updated', async () => {
    const claim: PersistentVolumeClaim = {
      metadata: { namespace: 'default', name: 'mine' },
      status: { phase: 'Bound', capacity: { storage: '1Gi' } },
    };
    put('persistentvolumeclaims', claim);
    const storage = await startAgent();
    const driver = await startDriver({ nodeCan: [NodeCapability.STAGE_UNSTAGE_VOLUME, NodeCapability.EXPAND_VOLUME] });
    await mkdir(driver.folderOf('vol'));
    await prepare(storage, podOf('uid-1'));
    const conditions = [{ type: 'FileSystemResizePending', status: 'True' }];
    const pending = { allocatedResourceStatuses: { storage: 'NodeResizePending' }, conditions };
    const growing: PersistentVolumeClaim = { ...claim, status: { ...claim.status, ...pending } };
    put('persistentvolumeclaims', growing);
    driver.failures.set('nodeExpandVolume', { code: status.FAILED_PRECONDITION, details: 'it is in use' });
    await prepare(storage, podOf('uid-1'));
    expect(objects.get('persistentvolumeclaims/default/mine')).toEqual(growing);
    driver.failures.clear();
    await prepare(storage, podOf('uid-1'));
    expect(driver.calls.at(-1)).toMatchObject({
      method: 'nodeExpandVolume',
      request: { volumePath: expect.stringContaining('/uid-1/'), capacityRange: { requiredBytes: 2 ** 31 } },
    });
    const grown = objects.get('persistentvolumeclaims/default/mine') as PersistentVolumeClaim;
    expect(grown.status).toMatchObject({ capacity: { storage: '2Gi' } });
    expect(grown.status?.conditions).toBeUndefined();
  });

  it('a volume is republished if its driver sets requiresRepublish', async () => {
    const spec = { attachRequired: false, requiresRepublish: true, tokenRequests: [{ audience: 'vault' }] };
    put('csidrivers', { metadata: { name }, spec } as CSIDriver);
    const storage = await startAgent();
    const driver = await startDriver();
    await mkdir(driver.folderOf('vol'));
    await prepare(storage, podOf('uid-1'));
    await prepare(storage, podOf('uid-1'));
    expect(methods(driver)).toEqual(['Stage', 'Publish']);
    aMomentLater();
    await prepare(storage, podOf('uid-1'));
    await eventually(() => expect(methods(driver)).toEqual(['Stage', 'Publish', 'Publish']));
    expect(driver.calls[2]?.request).toEqual(driver.calls[1]?.request);
    // A restarted agent does not know when the volume was last published.
    const next = await startAgent();
    await eventually(async () => {
      aMomentLater();
      await prepare(next, podOf('uid-1'));
      expect(methods(driver).slice(3, 5)).toEqual(['Stage', 'Publish']);
    });
  });

  it('a driver reports the usage and health of a volume, and the pod gets an event for a problem', async () => {
    const storage = await startAgent();
    const nodeCan = [NodeCapability.STAGE_UNSTAGE_VOLUME, NodeCapability.GET_VOLUME_STATS, 4 as NodeCapability];
    const driver = await startDriver({ nodeCan });
    await mkdir(driver.folderOf('vol'));
    await prepare(storage, podOf('uid-1'));
    driver.usage = { usage: [{ unit: 1, total: 10n, used: 4n, available: 6n }] };
    const usage = { capacityBytes: 10, usedBytes: 4, availableBytes: 6 };
    expect(await storage.driverState('uid-1', 'data')).toMatchObject({ usage, problem: '' });
    expect(await storage.driverState('uid-2', 'data')).toBeUndefined();
    driver.problem = 'a disk is missing';
    aMomentLater();
    await eventually(() => expect(problems).toEqual(['uid-1 Volume data: a disk is missing']));
  });

  it('an inline volume is created only if its driver declares the Ephemeral lifecycle mode', async () => {
    const storage = await startAgent();
    const driver = await startDriver();
    const pod = podOf('uid-1', { volumes: [{ name: 'data', csi: { driver: name } }] });
    await expect(prepare(storage, pod)).rejects.toThrow('does not support inline volumes');
    put('csidrivers', { metadata: { name }, spec: { volumeLifecycleModes: ['Ephemeral'] } } as CSIDriver);
    await prepare(storage, pod);
    await writeFile(join(await shownTo(storage, pod), 'file'), 'mine');
    await storage.remove(pod.metadata);
    expect(methods(driver)).toEqual(['Publish', 'Unpublish']);
    expect(await readdir(join(folder, 'storage/volumes'))).toEqual([]);
  });
});
