/** Claims with real mounts and devices. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chown, mkdir, mkdtemp, readdir, readFile, readlink, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Container, PersistentVolumeSpec, PodSpec, Volume } from '../../../api/generated/types/core-v1.ts';
import type { PodObjects } from '../../pod/env.ts';
import type { WantedPod } from '../../pod/types.ts';
import { testContainer, testPod } from '../../testing/pods.ts';
import { unmountAll } from '../../testing/unmount-all.ts';
import { createMounter, type MountRequest } from '../mounts.ts';
import { createDiskStorage } from '../pod-storage.ts';
import { FakeMounter } from '../testing/fake-mounter.ts';

const canMount = process.getuid?.() === 0 && spawnSync('unshare', ['--mount', 'true']).status === 0;
const hasLoopDevices = canMount && spawnSync('losetup', ['--find']).status === 0;

let folder: string;
let data: string;
const mounter = createMounter();
const undo: (() => void)[] = [];
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'claim-test-'));
  data = join(folder, 'data');
  await mkdir(join(data, 'deep'), { recursive: true });
  await writeFile(join(data, 'deep/file'), 'kept', { mode: 0o600 });
});
afterEach(async () => {
  await unmountAll(mounter, folder);
  for (const one of undo.splice(0)) one();
  await rm(folder, { recursive: true });
});

const claimed: Volume = { name: 'data', persistentVolumeClaim: { claimName: 'mine' } };
const mounting = testContainer('app', { volumeMounts: [{ name: 'data', mountPath: '/data' }] });

function podOf(uid: string, spec: Partial<PodSpec> = {}): WantedPod {
  return testPod({ volumes: [claimed], containers: [mounting], ...spec }, { uid });
}

function objectsOf(spec: PersistentVolumeSpec): PodObjects {
  return {
    configMap: () => undefined,
    secret: () => undefined,
    claim: (name) => (name === 'mine' ? { metadata: { name }, status: { phase: 'Bound' } } : undefined),
    volumeOfClaim: () => ({ metadata: { name: 'pv' }, spec }),
  };
}

function storageWith(its = mounter) {
  return createDiskStorage({
    root: join(folder, 'pods'),
    memoryRoot: join(folder, 'secrets'),
    logsRoot: join(folder, 'logs'),
    clusterDomain: 'cluster.local',
    mounter: its,
  });
}

async function prepare(pod: WantedPod, spec: PersistentVolumeSpec, storage = storageWith()): Promise<void> {
  const allocatable = { cpu: '1', memory: '1', ephemeralStorage: '1' };
  const context = { pod, podIps: [], hostIp: '192.0.2.1', nodeName: 'n', allocatable };
  await storage.prepare(pod, context, objectsOf(spec));
}

async function mountsOf(pod: WantedPod, container: Container = pod.spec.containers[0]!, storage = storageWith()) {
  const request = { pod, container, attempt: 0, env: [], podIps: [], hasRecursiveReadOnly: false };
  return storage.mounts(request);
}

it('refuses a directory volume in volumeDevices', async () => {
  const container = testContainer('app', { volumeDevices: [{ name: 'data', devicePath: '/dev/data' }] });
  const scratch = podOf('uid-1', { containers: [container], volumes: [{ name: 'data', emptyDir: {} }] });
  await prepare(scratch, {});
  await expect(storageWith().devices(scratch, container)).rejects.toThrow('only a PersistentVolumeClaim');
  // An ephemeral container is added after the claim was mounted.
  const mounted = podOf('uid-2');
  await prepare(mounted, { hostPath: { path: data } });
  await expect(storageWith().devices(mounted, container)).rejects.toThrow('is not a block device');
});

it('gives a container the device that a hostPath volume names', async () => {
  const container = testContainer('app', { volumeDevices: [{ name: 'data', devicePath: '/dev/data' }] });
  const pod = podOf('uid-1', { containers: [container], volumes: [{ name: 'data', hostPath: { path: '/dev/null' } }] });
  await prepare(pod, {});
  expect(await storageWith().devices(pod, container)).toEqual([
    { containerPath: '/dev/data', hostPath: '/dev/null', readOnly: false },
  ]);
});

it.each([
  ['host-to-container', {}],
  ['host-to-container', { capabilities: { add: ['NET_BIND_SERVICE'] } }],
  ['bidirectional', { capabilities: { add: ['SYS_ADMIN'] } }],
  ['bidirectional', { privileged: true }],
])('applies Bidirectional propagation as %s with %j', async (propagation, securityContext) => {
  const volumeMounts = [{ name: 'data', mountPath: '/data', mountPropagation: 'Bidirectional' }];
  const pod = podOf('uid-1', { containers: [testContainer('app', { volumeMounts, securityContext })] });
  await prepare(pod, { hostPath: { path: data } });
  expect((await mountsOf(pod))[0]).toMatchObject({ propagation });
});

it('reports a missing path, a missing claim, and a Block volume in volumeMounts', async () => {
  const pod = podOf('uid-1');
  const missing = { local: { path: '/no/such' } };
  await expect(prepare(pod, missing)).rejects.toThrow('path "/no/such" of volume "pv" does not exist on this node');
  const other = podOf('uid-1', { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'other' } }] });
  await expect(prepare(other, missing)).rejects.toThrow('persistentvolumeclaim "other" not found');
  await expect(prepare(pod, { hostPath: { path: data }, volumeMode: 'Block' })).rejects.toThrow(
    'volume data has volumeMode Block, but is specified in volumeMounts',
  );
});

it('uses a hostPath in place, and keeps its data when the pod is removed', async () => {
  const pod = podOf('uid-1');
  const storage = storageWith(new FakeMounter() as unknown as typeof mounter);
  await prepare(pod, { hostPath: { path: data } }, storage);
  const [mount] = await mountsOf(pod, mounting, storage);
  expect(mount).toMatchObject({ containerPath: '/data', hostPath: data, readOnly: false });
  expect(storage.localVolume(pod, claimed)).toBeUndefined();
  await storage.remove(pod.metadata);
  expect(await readFile(join(data, 'deep/file'), 'utf8')).toBe('kept');
});

it('mounts NFS with its options', async () => {
  const asked: MountRequest[] = [];
  const fake = Object.assign(new FakeMounter(), { mount: async (request: MountRequest) => void asked.push(request) });
  const nfs = { server: '2001:db8::1', path: '/exports/a', readOnly: true };
  await prepare(podOf('uid-1'), { nfs, mountOptions: ['nfsvers=4.2'] }, storageWith(fake as unknown as typeof mounter));
  const target = join(folder, 'pods/uid-1/volumes/data');
  expect(asked).toEqual([{ type: 'nfs', source: '[2001:db8::1]:/exports/a', target, options: ['nfsvers=4.2', 'ro'] }]);
});

describe.skipIf(!canMount)('a local directory', () => {
  it('is mounted with its options, keeps its data, and counts as missing when it is unmounted', async () => {
    const pod = podOf('uid-1');
    const local = { local: { path: data }, mountOptions: ['noexec'] };
    await prepare(pod, local);
    const [mount] = await mountsOf(pod);
    await writeFile(join(mount!.hostPath, 'written'), 'by one');
    const options = spawnSync('findmnt', ['-n', '-o', 'OPTIONS', mount!.hostPath]).stdout.toString();
    expect(options).toContain('noexec');
    expect(storageWith().claims(pod)).toEqual([
      { name: claimed.persistentVolumeClaim!.claimName, volume: claimed.name, place: mount!.hostPath },
    ]);
    expect(await storageWith().hasVolumes(pod)).toBe(true);
    // Unmounts the volume, as a reboot does.
    await mounter.unmount(mount!.hostPath);
    expect(await storageWith().hasVolumes(pod)).toBe(false);
    await prepare(pod, local);
    await storageWith().remove(pod.metadata);
    expect((await readdir(data)).toSorted()).toEqual(['deep', 'written']);
  });

  it('gets the fsGroup of the first pod that has one', async () => {
    await chown(data, 0, 0);
    const inGroup = (fsGroup: number) => ({ securityContext: { fsGroup } });
    await prepare(podOf('uid-0'), { local: { path: data } });
    await prepare(podOf('uid-1', inGroup(4000)), { local: { path: data } });
    await prepare(podOf('uid-2', inGroup(5000)), { local: { path: data } });
    const [root, file] = await Promise.all([stat(data), stat(join(data, 'deep/file'))]);
    expect([root.gid, file.gid]).toEqual([4000, 4000]);
    expect((root.mode & 0o7777).toString(8)).toBe('2775');
    expect((file.mode & 0o7777).toString(8)).toBe('660');
    expect(await readdir(join(folder, 'pods/uid-1/volumes'))).toEqual(['data']);
  });
});

describe.skipIf(!hasLoopDevices)('a local device', () => {
  let device: string;
  beforeEach(async () => {
    const image = join(folder, 'disk');
    await writeFile(image, '');
    await truncate(image, 16 * 1024 * 1024);
    device = execFileSync('losetup', ['--find', '--show', image]).toString().trim();
    undo.push(() => execFileSync('losetup', ['--detach', device]));
  });

  it('is formatted once, and keeps its data', async () => {
    const pod = podOf('uid-1');
    await prepare(pod, { local: { path: device } });
    const [mount] = await mountsOf(pod);
    await writeFile(join(mount!.hostPath, 'file'), 'kept');
    await storageWith().remove(pod.metadata);
    const next = podOf('uid-2', { securityContext: { fsGroup: 4000 } });
    await prepare(next, { local: { path: device } });
    const [again] = await mountsOf(next);
    expect(await readFile(join(again!.hostPath, 'file'), 'utf8')).toBe('kept');
    expect((await stat(again!.hostPath)).gid).toBe(4000);
  });

  it('is passed to a container as a raw block device', async () => {
    const container = testContainer('app', { volumeDevices: [{ name: 'data', devicePath: '/dev/xvda' }] });
    const pod = podOf('uid-1', { containers: [container] });
    await prepare(pod, { local: { path: device }, volumeMode: 'Block' });
    expect(await readlink(join(folder, 'pods/uid-1/volumes/data'))).toBe(device);
    expect(await storageWith().devices(pod, container)).toEqual([
      { containerPath: '/dev/xvda', hostPath: device, readOnly: false },
    ]);
    await expect(prepare(podOf('uid-2', { containers: [container] }), { local: { path: device } })).rejects.toThrow(
      'volume data has volumeMode Filesystem, but is specified in volumeDevices',
    );
  });
});
