/** Tests the driver as its users see it: over gRPC, on real loop devices and file systems. */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { Controller, VolumeCapability_AccessMode_Mode as Mode, Node } from '../../gen/csi/v1/csi_pb.ts';
import { grpcStatus } from '../../lib/lean-grpc/status.ts';
import { run } from './commands.ts';
import { asDevice, asFileSystem, type Capability, mib, TestDriver } from './testing/test-driver.ts';

/** Growing a mounted file system needs CAP_SYS_RESOURCE, which root lacks in some environments. */
const capabilities = /CapEff:\s*(\w+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
const canGrowMounted = ((BigInt(`0x${capabilities}`) >> 24n) & 1n) === 1n;
const canMount = process.getuid?.() === 0 && spawnSync('losetup', ['--find']).status === 0;

describe.skipIf(!canMount)('local volume driver', () => {
  let driver: TestDriver;
  beforeEach(async () => {
    driver = new TestDriver();
    await driver.start();
  });
  afterEach(() => driver.remove());

  const { createVolume, createSnapshot, controllerExpandVolume, getCapacity, listVolumes } = Controller.method;
  const { controllerGetVolume, controllerModifyVolume } = Controller.method;
  const { nodeExpandVolume, nodeGetVolumeHealth, nodeGetVolumeStats, nodePublishVolume } = Node.method;
  const leftOver = () => ['volumes', 'unfinished'].flatMap((name) => entries(join(driver.disk, name)));

  const write = (place: string) => writeFileSync(join(place, 'large'), Buffer.alloc(30 * 1024 ** 2, 1));

  test('a volume holds no more than its capacity, and deleting it leaves nothing behind', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(volumeId);
    expect(readdirSync(place)).toEqual([]);
    expect(() => write(place)).toThrow('ENOSPC');
    await expect(driver.deleteVolume(volumeId)).rejects.toMatchObject({ code: grpcStatus.failedPrecondition });
    await driver.unmount(volumeId);
    expect(existsSync(place)).toBe(false);
    await driver.deleteVolume(volumeId);
    expect(await driver.loopDevices()).toEqual([]);
    expect(leftOver()).toEqual([]);
  });

  test('a full volume grows online where Linux allows it, and otherwise at its next mount', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(volumeId);
    expect(() => write(place)).toThrow('ENOSPC');
    const capacityRange = { requiredBytes: 96n * mib };
    await driver.controller.unary(controllerExpandVolume, { volumeId, capacityRange });
    const expanded = driver.node.unary(nodeExpandVolume, { volumeId, volumePath: place, capacityRange });
    if (canGrowMounted) await expanded;
    else {
      await expect(expanded).rejects.toMatchObject({ code: grpcStatus.failedPrecondition });
      await driver.unmount(volumeId);
      await driver.mount(volumeId);
      await driver.node.unary(nodeExpandVolume, { volumeId, volumePath: place, capacityRange });
    }
    expect(readdirSync(place)).toEqual(['large']);
    write(place);
    const { usage } = await driver.node.unary(nodeGetVolumeStats, { volumeId, volumePath: place });
    expect(Number(usage[0]!.used)).toBeGreaterThan(30 * 1024 ** 2);
    expect(Number(usage[0]!.total)).toBeGreaterThan(64 * 1024 ** 2);
  });

  test('data survives unmounts and driver restarts', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    writeFileSync(join(await driver.mount(volumeId), 'file'), 'kept');
    await driver.start();
    await driver.unmount(volumeId);
    expect(readFileSync(join(await driver.mount(volumeId), 'file'), 'utf8')).toBe('kept');
  });

  test('parent directories of the target path may be symbolic links', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    mkdirSync(join(driver.folder, 'elsewhere'));
    symlinkSync('elsewhere', join(driver.folder, 'pod'));
    const place = await driver.mount(volumeId);
    expect(await driver.mount(volumeId)).toBe(place);
    await driver.unmount(volumeId);
    expect(entries(join(driver.folder, 'elsewhere'))).toEqual([]);
    expect(await driver.loopDevices()).toEqual([]);
  });

  test('a repeated CreateVolume returns the same volume, and a different request with that name is rejected', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    await driver.start();
    expect(await driver.createVolume('claim', 32n)).toBe(volumeId);
    await expect(driver.createVolume('claim', 64n)).rejects.toMatchObject({ code: grpcStatus.alreadyExists });
    await expect(driver.createVolume('claim', 32n, asDevice)).rejects.toMatchObject({ code: grpcStatus.alreadyExists });
    expect((await driver.controller.unary(listVolumes, {})).entries).toHaveLength(1);
  });

  /** Restarts the driver on a file system of 128 MiB. Resolves to its mount point. */
  async function useSmallDisk(): Promise<string> {
    const [image, point] = [join(driver.folder, 'small.img'), join(driver.folder, 'small')];
    await run('mkfs.ext4', ['-q', '-m', '0', '-b', '4096', '-N', '256', '-J', 'size=4', image, '128M']);
    mkdirSync(point);
    await run('mount', ['-o', 'loop', image, point]);
    await driver.start({ disks: [point] });
    return point;
  }

  test.each(['new', 'sparse'])('a %s volume can be written after other files have filled its disk', async (kind) => {
    const disk = await useSmallDisk();
    const volumeId = await driver.createVolume('claim', 64n);
    if (kind === 'sparse') {
      const image = join(disk, 'volumes', volumeId, 'image');
      await run('cp', ['--sparse=always', image, `${image}.sparse`]);
      await run('mv', [`${image}.sparse`, image]);
    }
    const place = await driver.mount(volumeId);
    const file = join(place, 'data');
    const data = Buffer.alloc(30 * 1024 ** 2, 'data');
    // Deleting a file in the volume must not release the image's space to the host disk.
    await writeFile(file, data, { flush: true });
    await run('rm', [file]);
    for (const path of [place, disk]) await run('sync', ['--file-system', path]);
    await expect(writeFile(join(disk, 'filler'), Buffer.alloc(128 * 1024 ** 2, 1))).rejects.toThrow('ENOSPC');
    await writeFile(file, data, { flush: true });
    await driver.unmount(volumeId);
    await driver.mount(volumeId);
    expect(readFileSync(file).equals(data)).toBe(true);
  });

  test('a snapshot needs space for the data of its volume, not for its capacity', async () => {
    await useSmallDisk();
    const sourceVolumeId = await driver.createVolume('claim', 96n);
    await driver.controller.unary(createSnapshot, { name: 'empty', sourceVolumeId });
    write(await driver.mount(sourceVolumeId));
    await driver.unmount(sourceVolumeId);
    await expect(driver.controller.unary(createSnapshot, { name: 'full', sourceVolumeId })).rejects.toMatchObject({
      code: grpcStatus.resourceExhausted,
    });
  });

  test('a disk that is no longer configured serves its volumes and gets no new ones', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    writeFileSync(join(await driver.mount(volumeId), 'file'), 'kept');
    await driver.unmount(volumeId);
    await useSmallDisk();
    expect(readFileSync(join(await driver.mount(volumeId), 'file'), 'utf8')).toBe('kept');
    await driver.createVolume('other', 32n);
    expect(leftOver()).toEqual([volumeId]);
    expect((await driver.controller.unary(getCapacity, {})).availableCapacity).toBeLessThan(128n * mib);
  });

  test("a volume's capacity counts against the disk even if nothing is written", async () => {
    const disk = await useSmallDisk();
    const room = async () => Number((await driver.controller.unary(getCapacity, {})).availableCapacity);
    const half = BigInt(Math.floor((await room()) / 2 / 1024 ** 2));
    await driver.createVolume('first', half);
    await expect(driver.createVolume('second', half + half / 2n)).rejects.toMatchObject({
      code: grpcStatus.resourceExhausted,
      details: expect.stringContaining('no disk of this node has room'),
    });
    expect(entries(join(disk, 'volumes'))).toHaveLength(1);
  });

  test('a snapshot of a mounted volume holds the data of that moment, and a new volume starts with it', async () => {
    const sourceVolumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(sourceVolumeId);
    writeFileSync(join(place, 'file'), 'then');
    const { snapshot } = await driver.controller.unary(createSnapshot, { name: 'snapshot', sourceVolumeId });
    writeFileSync(join(place, 'file'), 'later');

    const { volume } = await driver.controller.unary(createVolume, {
      name: 'restored',
      capacityRange: { requiredBytes: 128n * mib },
      volumeCapabilities: [asFileSystem],
      volumeContentSource: { type: { case: 'snapshot', value: { snapshotId: snapshot!.snapshotId } } },
    });
    const restored = await driver.mount(volume!.volumeId, asFileSystem, '-2');
    expect(readFileSync(join(restored, 'file'), 'utf8')).toBe('then');
    const { usage } = await driver.node.unary(nodeGetVolumeStats, {
      volumeId: volume!.volumeId,
      volumePath: restored,
    });
    expect(Number(usage[0]!.total)).toBeGreaterThan(96 * 1024 ** 2);
  });

  test('a write to a clone does not change its source', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(volumeId);
    writeFileSync(join(place, 'file'), 'common');
    const { volume } = await driver.controller.unary(createVolume, {
      name: 'clone',
      volumeCapabilities: [asFileSystem],
      capacityRange: { requiredBytes: 32n * mib },
      volumeContentSource: { type: { case: 'volume', value: { volumeId } } },
    });
    const clone = await driver.mount(volume!.volumeId, asFileSystem, '-2');
    writeFileSync(join(clone, 'file'), 'changed');
    expect(readFileSync(join(place, 'file'), 'utf8')).toBe('common');
  });

  test('a block volume is published as a raw device, and can grow', async () => {
    const volumeId = await driver.createVolume('claim', 32n, asDevice);
    const place = await driver.mount(volumeId, asDevice);
    expect(statSync(place).isBlockDevice()).toBe(true);
    const size = async () => Number(await run('blockdev', ['--getsize64', place]));
    expect(await size()).toBe(32 * 1024 ** 2);
    const capacityRange = { requiredBytes: 64n * mib };
    await driver.controller.unary(controllerExpandVolume, { volumeId, capacityRange });
    await driver.node.unary(nodeExpandVolume, { volumeId, volumePath: place, capacityRange });
    expect(await size()).toBe(64 * 1024 ** 2);
    await driver.unmount(volumeId);
    expect(await driver.loopDevices()).toEqual([]);
  });

  test('a restart removes an unfinished snapshot and thaws its volume', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(volumeId);
    const building = join(driver.disk, 'unfinished/3f0e');
    mkdirSync(building, { recursive: true });
    writeFileSync(join(building, 'record.json'), JSON.stringify({ id: '3f0e', volumeId }));
    writeFileSync(join(building, 'image'), 'half');
    await run('fsfreeze', ['--freeze', place]);
    await driver.start();
    // This write blocks while the volume is frozen, so it is asynchronous to let the driver run.
    await writeFile(join(place, 'file'), 'goes on');
    await vi.waitFor(() => expect(entries(join(driver.disk, 'unfinished'))).toEqual([]), { timeout: 30_000 });
  });

  test('an expansion that a driver exit interrupted completes at the next mount', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    await driver.controller.unary(controllerExpandVolume, { volumeId, capacityRange: { requiredBytes: 96n * mib } });
    truncateSync(join(driver.disk, 'volumes', volumeId, 'image'), 32 * 1024 ** 2);
    await driver.start();
    const volumePath = await driver.mount(volumeId);
    const { usage } = await driver.node.unary(nodeGetVolumeStats, { volumeId, volumePath });
    expect(Number(usage[0]!.total)).toBeGreaterThan(64 * 1024 ** 2);
  });

  test('an unmounted disk is not mistaken for an empty one, and is found once it is mounted', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const away = `${driver.disk}-away`;
    await run('mv', [driver.disk, away]);
    mkdirSync(driver.disk);
    await driver.start();
    await expect(driver.createVolume('other', 32n)).rejects.toMatchObject({ code: grpcStatus.resourceExhausted });
    await expect(driver.deleteVolume(volumeId)).rejects.toThrow('is it mounted?');
    await expect(driver.controller.unary(controllerGetVolume, { volumeId })).rejects.toThrow('is it mounted?');
    expect(readdirSync(driver.disk)).toEqual([]);
    await run('rmdir', [driver.disk]);
    await run('mv', [away, driver.disk]);
    expect(await driver.createVolume('claim', 32n)).toBe(volumeId);
  });

  test('every user can write to a new volume', async () => {
    const place = await driver.mount(await driver.createVolume('claim', 32n));
    expect(statSync(place).mode & 0o7777).toBe(0o777);
  });

  test('a grown volume that is in use can be staged again, and its file system grows only if online growth is possible', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    const place = await driver.mount(volumeId);
    writeFileSync(join(place, 'file'), 'kept');
    await driver.controller.unary(controllerExpandVolume, { volumeId, capacityRange: { requiredBytes: 96n * mib } });
    const second = `${driver.target}-2`;
    const request = { volumeId, stagingTargetPath: driver.staging, volumeCapability: asFileSystem };
    await driver.node.unary(Node.method.nodeStageVolume, request);
    await driver.node.unary(nodePublishVolume, { ...request, targetPath: second });
    expect(readFileSync(join(second, 'file'), 'utf8')).toBe('kept');
    const record = JSON.parse(readFileSync(join(driver.disk, 'volumes', volumeId, 'record.json'), 'utf8'));
    expect(record.fileSystemBytes).toBe((canGrowMounted ? 96 : 32) * 1024 ** 2);
  });

  test('health reports a volume without reserved space, and a volume that lost writes', async () => {
    const disk = await useSmallDisk();
    const volumeId = await driver.createVolume('claim', 64n);
    const place = await driver.mount(volumeId);
    const reasons = async () =>
      (await driver.node.unary(nodeGetVolumeHealth, { volumeId })).volumeHealth!.healthStatuses.map(
        ({ reason }) => reason,
      );
    expect(await reasons()).toEqual([]);
    await run('fstrim', [place]);
    await run('sync', ['--file-system', disk]);
    await expect(writeFile(join(disk, 'filler'), Buffer.alloc(128 * 1024 ** 2, 1))).rejects.toThrow('ENOSPC');
    expect(await reasons()).toEqual(['SpaceNotReserved']);
    await expect(writeFile(join(place, 'data'), Buffer.alloc(30 * 1024 ** 2, 1), { flush: true })).rejects.toThrow();
    expect(await reasons()).toContainEqual(expect.stringMatching(/^FileSystem/));
  });

  const listed = async () => (await driver.controller.unary(listVolumes, {})).entries.map(({ volume }) => volume!);
  const claimNamed = (name: string) => ({
    'csi.storage.k8s.io/pvc/namespace': 'shop',
    'csi.storage.k8s.io/pvc/name': name,
  });

  test("ListVolumes reports a volume's claim, and a changed claim survives a restart", async () => {
    const request = { name: 'pvc-1', volumeCapabilities: [asDevice], capacityRange: { requiredBytes: 16n * mib } };
    const { volume } = await driver.controller.unary(createVolume, { ...request, parameters: claimNamed('data') });
    const context = { 'csi.storage.k8s.io/pv/name': 'pvc-1', volumeMode: 'Block' };
    expect(await listed()).toMatchObject([{ volumeContext: { ...context, ...claimNamed('data') } }]);
    const mutableParameters = claimNamed('other');
    await driver.controller.unary(controllerModifyVolume, { volumeId: volume!.volumeId, mutableParameters });
    await driver.start();
    expect(await listed()).toMatchObject([{ volumeContext: { ...context, ...mutableParameters } }]);
  });

  test('an image with a damaged record counts as a volume, and a record without an image does not', async () => {
    const [volumeId, empty] = [await driver.createVolume('claim', 32n), await driver.createVolume('empty', 16n)];
    writeFileSync(join(await driver.mount(volumeId), 'file'), 'kept');
    await driver.unmount(volumeId);
    rmSync(join(driver.disk, 'volumes', empty, 'image'));
    expect(await listed()).toMatchObject([{ volumeId }]);
    await expect(driver.controller.unary(controllerGetVolume, { volumeId: empty })).rejects.toMatchObject({
      code: grpcStatus.notFound,
    });
    writeFileSync(join(driver.disk, 'volumes', volumeId, 'record.json'), '{"id');
    await driver.start();
    expect(await listed()).toMatchObject([
      { volumeId, capacityBytes: 32n * mib, volumeContext: { volumeMode: 'Filesystem' } },
    ]);
    expect(readFileSync(join(await driver.mount(volumeId), 'file'), 'utf8')).toBe('kept');
  });

  test('a missing request field is reported before the volume is looked up', async () => {
    const stats = driver.node.unary(nodeGetVolumeStats, { volumeId: 'some' });
    await expect(stats).rejects.toMatchObject({ code: grpcStatus.invalidArgument, details: 'volume_path is missing' });
  });

  test('a ReadWriteOncePod volume is refused to a second pod', async () => {
    const volumeId = await driver.createVolume('claim', 32n);
    await driver.mount(volumeId);
    const accessMode = { mode: Mode.SINGLE_NODE_SINGLE_WRITER };
    const volumeCapability: Capability = { accessType: { case: 'mount', value: {} }, accessMode };
    const request = { volumeId, stagingTargetPath: driver.staging, volumeCapability };
    await expect(
      driver.node.unary(nodePublishVolume, { ...request, targetPath: `${driver.target}-2` }),
    ).rejects.toMatchObject({ code: grpcStatus.failedPrecondition });
  });
});

function entries(folder: string): string[] {
  return existsSync(folder) ? readdirSync(folder) : [];
}
