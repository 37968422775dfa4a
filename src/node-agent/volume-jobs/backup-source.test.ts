/** Tests what a backup reads, on real volumes whose disks are too small for a whole snapshot. */
import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { SourceOptions } from '../../backup/volumes/consistency.ts';
import type { JobRequests } from '../../backup/volumes/jobs.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Around } from '../../storage/local/bounded-copy.ts';
import { run } from '../../storage/local/commands.ts';
import { PauseError } from '../../storage/local/freeze.ts';
import { loopDevicesOf, mountedVolume } from '../../storage/local/loop-devices.ts';
import { NoRoomError } from '../../storage/local/temporary-snapshot.ts';
import { canMount, mountDisk } from '../../storage/local/testing/file-systems.ts';
import { TestDriver } from '../../storage/local/testing/test-driver.ts';
import { type BackupSource, withBackupSource } from './backup-source.ts';
import type { HookRunner } from './hook-runner.ts';

const mib = 2 ** 20;
const hasXfs = spawnSync('mkfs.xfs', ['-V']).status === 0 && /\bxfs\b/.test(readFileSync('/proc/filesystems', 'utf8'));

describe.skipIf(!canMount)('withBackupSource', () => {
  let driver: TestDriver;
  let volumeId: string;
  let place: string;
  let events: string[];
  let preHook: (signal: AbortSignal) => Promise<unknown>;
  beforeEach(() => {
    driver = new TestDriver();
    events = [];
    preHook = async () => undefined;
  });
  afterEach(() => driver.remove(), 120_000);

  const fill = (sizeMib: number, byte = 1) =>
    writeFile(join(place, 'large'), Buffer.alloc(sizeMib * mib, byte), { flush: true });

  async function start(type: 'ext4' | 'xfs' = 'ext4', [diskMib, volumeMib, dataMib] = [96, 64, 40]) {
    await mountDisk(driver.disk, type, diskMib);
    await driver.start();
    volumeId = await driver.createVolume('claim', BigInt(volumeMib));
    place = await driver.mount(volumeId);
    await fill(dataMib);
    writeFileSync(join(place, 'note'), 'old', { flush: true });
  }

  function backUp<T>(options: SourceOptions | undefined, read: (source: BackupSource) => Promise<T>): Promise<T> {
    const around: HookRunner['around'] = async (_namespace, _hooks, work, signal) => {
      events.push('pre');
      await preHook(signal)
        .then(work)
        .finally(() => events.push('post'));
    };
    const source = options && { maxPauseMs: 100_000, ...options };
    const job = { volumeId, claim: { namespace: 'shop' }, hooks: [], source } as unknown as JobRequests['backup'];
    const context = { disks: driver.transfers, hooks: { around } as HookRunner, report() {} };
    return withBackupSource(job, { ...context, signal: new AbortController().signal }, read);
  }

  async function sh({ within: [program, ...args], consistency }: BackupSource, script: string): Promise<string> {
    events.push('read');
    const { stdout } = await promisify(execFile)(program!, [...args, 'sh', '-ec', script], { cwd: driver.folder });
    return `${consistency}: ${stdout.trim()}`;
  }
  const note = (source: BackupSource) => sh(source, 'cat volume/note');
  const aborted = async ({ signal }: BackupSource) => void (signal.aborted || (await once(signal, 'abort')));

  test('a volume in use without space for a snapshot fails with advice, and is not read live by default', async () => {
    await start();
    await expect(backUp({}, note)).rejects.toThrow(/no room for a snapshot.*backup.trimast.io\/consistency=live/);
    await expect(backUp({ consistency: 'unused' }, note)).rejects.toThrow('a pod uses the volume');
    expect(events).toEqual([]);
    expect(await driver.transfers.snapshotShortage(volumeId)).toContain('needs up to 64 MiB');
  });

  test('unflushed data counts toward the space that a snapshot needs', async () => {
    // Uses a large volume, because a nearly full one would flush the data before the snapshot.
    await start('ext4', [320, 256, 1]);
    await writeFile(join(place, 'dirty'), Buffer.alloc(40 * mib, 1));
    await expect(backUp({}, note)).rejects.toThrow(/no room for a snapshot: \d+ MiB are needed/);
  });

  test('a snapshot is aborted when its disk fills up during the copy', async () => {
    await start('ext4', [96, 64, 1]);
    const fillDisk: Around = async (take) => {
      await writeFile(join(driver.disk, 'filler'), Buffer.alloc(32 * mib, 1), { flush: true }).catch(() => undefined);
      await take();
    };
    await expect(driver.transfers.withSnapshot(volumeId, fillDisk, async () => undefined)).rejects.toThrow(NoRoomError);
  });

  test('a pause that is too long fails the backup, unless the job allows a longer pause or has no source options', async () => {
    await start('ext4', [96, 64, 1]);
    const withSnapshot = driver.transfers.withSnapshot.bind(driver.transfers);
    vi.spyOn(driver.transfers, 'withSnapshot').mockImplementation((id, around, use, options) =>
      options?.maxPauseMs ? Promise.reject(new PauseError('too busy')) : withSnapshot(id, around, use, options),
    );
    await expect(backUp({}, note)).rejects.toThrow('would pause writes for too long');
    expect(await backUp({ mayPauseLonger: true }, note)).toBe('snapshot: old');
    expect(await backUp(undefined, note)).toBe('snapshot: old');
  });

  test('unstaging a volume cancels its snapshot instead of waiting for the hook', async () => {
    await start('ext4', [96, 64, 1]);
    let unmounting: Promise<void> | undefined;
    preHook = async (signal) => {
      unmounting = driver.unmount(volumeId);
      await vi.waitFor(() => expect(signal.aborted).toBe(true), { timeout: 15_000 });
      throw new Error('the hook was canceled');
    };
    await expect(backUp({}, note)).rejects.toThrow('was unmounted during the snapshot');
    await unmounting;
    expect(events).toEqual(['pre', 'post']);
  });

  test('the backup fails with advice if an error has made the volume read-only', async () => {
    await start('ext4', [96, 64, 1]);
    const { device } = (await mountedVolume(join(driver.disk, 'volumes', volumeId, 'image')))!;
    await run('mount', ['-o', 'remount,abort', device.path, driver.staging]);
    await expect(backUp({}, note)).rejects.toThrow(/read-only after an error.*consistency=unused/);
  });

  test('the test disks are removed although another mount namespace has a copy of their mounts', async () => {
    await start('ext4', [96, 64, 1]);
    const other = spawn('unshare', ['--mount', '--propagation=slave', 'sh', '-c', 'echo; exec cat']);
    onTestFinished(() => void other.kill());
    await once(other.stdout, 'data');
    await driver.remove();
    await vi.waitFor(async () => expect(await driver.loopDevices()).toEqual([]), { timeout: 30_000 });
  });

  test('the blocks of deleted files need no snapshot space, and the volume stays allocated', async () => {
    await start();
    rmSync(join(place, 'large'));
    expect(await backUp({}, note)).toBe('snapshot: old');
    const [blocks] = (await run('stat', ['-c', '%b', join(driver.disk, 'volumes', volumeId, 'image')])).split('\n');
    expect(Number(blocks) * 512).toBeGreaterThanOrEqual(64 * mib);
  });

  test('the snapshot is placed on another disk with enough space, and is removed afterwards', async () => {
    await start();
    const second = join(driver.folder, 'second');
    await driver.start({ disks: [driver.disk, second] });
    const read = (source: BackupSource) =>
      writeFile(join(place, 'note'), 'new', { flush: true }).then(() => note(source));
    expect(await backUp({}, read)).toBe('snapshot: old');
    expect(events).toEqual(['pre', 'post', 'read']);
    expect(readdirSync(join(second, 'unfinished'))).toEqual([]);
    expect(await driver.transfers.snapshotShortage(volumeId)).toBeUndefined();
  });

  test('an unused volume is read in place, after its journal is replayed following a power cut', async () => {
    await start();
    const image = join(driver.disk, 'volumes', volumeId, 'image');
    const crashed = join(driver.folder, 'crashed');
    await run('cp', [image, crashed]);
    await driver.unmount(volumeId);
    await run('dd', [`if=${crashed}`, `of=${image}`, 'bs=1M', 'conv=notrunc']);
    expect(await backUp({}, note)).toBe('unused: old');
    await expect(backUp({ consistency: 'snapshot' }, note)).rejects.toThrow('no room for a snapshot');
  });

  test('a pod can mount an unused volume during its backup, and the backup then fails', async () => {
    await start();
    await driver.unmount(volumeId);
    let mounting: Promise<string> | undefined;
    const read = async (source: BackupSource) => {
      mounting = driver.mount(volumeId);
      await aborted(source);
      return note(source);
    };
    await expect(backUp({ consistency: 'unused' }, read)).rejects.toThrow(
      'was mounted while the backup was reading it',
    );
    await writeFile(join(await mounting!, 'note'), 'writable');
  });

  test('the backup of an unused volume fails if another process writes to the image', async () => {
    await start();
    await driver.unmount(volumeId);
    const write = () => run('debugfs', ['-w', '-R', 'mkdir new', join(driver.disk, 'volumes', volumeId, 'image')]);
    await expect(backUp({}, write)).rejects.toThrow('was written while it was being copied');
  });

  test('a volume whose loop device is still being detached counts as unused', async () => {
    await start();
    const [device] = await loopDevicesOf(join(driver.disk, 'volumes', volumeId, 'image'));
    // The kernel detaches a device on its last close, and udev often has it open for a moment.
    const holder = await open(device!.path, 'r');
    await driver.unmount(volumeId);
    const isInUse = driver.transfers.isInUse(volumeId);
    await sleep(200);
    await holder.close();
    expect(await isInUse).toBe(false);
  });

  test('a live backup reads between the hooks, cannot write, and follows no symlink', async () => {
    await start();
    writeFileSync(join(driver.folder, 'outside'), 'of the node');
    symlinkSync(driver.folder, join(place, 'link'));
    const script = 'cat volume/note; if cat volume/link/outside || touch volume/new; then exit 1; fi';
    expect(await backUp({ consistency: 'live' }, (source) => sh(source, script))).toBe('live: old');
    expect(events).toEqual(['pre', 'read', 'post']);
    mkdirSync(join(place, 'dump'));
    writeFileSync(join(place, 'dump/all.sql'), '');
    const list = (source: BackupSource) => sh(source, 'find volume | xargs');
    await expect(backUp({ consistency: 'live', directory: 'dump' }, list)).rejects.toThrow('"dump" holds no data\n');
    writeFileSync(join(place, 'dump/all.sql'), 'rows');
    expect(await backUp({ consistency: 'live', directory: 'dump' }, list)).toBe(
      'live: volume volume/dump volume/dump/all.sql',
    );
    await expect(backUp({ consistency: 'live', directory: 'link' }, list)).rejects.toThrow('has no directory "link"');
  });

  test.runIf(hasXfs)(
    'a reflink snapshot needs space only for changes, and is dropped before they fill the disk',
    async () => {
      await start('xfs', [800, 420, 360]);
      expect(await backUp({}, note)).toBe('snapshot: old');
      const overwrite = async (source: BackupSource) => {
        const file = await open(join(place, 'large'), 'r+');
        for (let at = 0; at < 360; at += 10) {
          await file.write(Buffer.alloc(10 * mib, 2), 0, 10 * mib, at * mib);
          await file.datasync();
        }
        await file.close();
        events.push('all writes succeeded');
        await aborted(source);
      };
      await expect(backUp({}, overwrite)).rejects.toThrow('dropped to keep the disk from filling up');
      expect(events).toContain('all writes succeeded');
    },
  );
});
