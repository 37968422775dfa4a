/** Tests freezes of real file systems, including when the agent or the guard process dies. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { endProcesses, listProcesses, signalProcess } from '../../lib/process/process-table.ts';
import { copyWithinPause } from './bounded-copy.ts';
import { run } from './commands.ts';
import { copySteps } from './copy-steps.ts';
import { PauseError, whileFrozen } from './freeze.ts';
import { type MountedVolume, mountedVolume } from './loop-devices.ts';
import { findCopiers } from './old-copiers.ts';
import { canMount, isFrozen, mountDisk } from './testing/file-systems.ts';
import { TestDriver } from './testing/test-driver.ts';

const longMs = 600_000;

describe.skipIf(!canMount)('a freeze', { timeout: 120_000 }, () => {
  let driver: TestDriver;
  let id: string;
  let volume: MountedVolume;
  beforeEach(async () => {
    driver = new TestDriver();
    await driver.start();
    id = await driver.createVolume('claim', 32n);
    await driver.mount(id);
    volume = (await mountedVolume(join(driver.disk, 'volumes', id, 'image')))!;
  }, 120_000);
  afterEach(() => driver.remove(), 120_000);

  /** A write blocks until the volume is thawed. */
  const thawed = () => writeFile(join(volume.mountPoint, 'file'), 'written');
  const scripts = async () => (await findCopiers()).filter(({ volumeId }) => volumeId === id);
  const killGuard = async () =>
    endProcesses(
      (await scripts()).map(({ pid }) => pid),
      longMs,
    );
  const restarted = async () => {
    await driver.start();
    await driver.transfers.has(id);
  };

  /** Starts a process that simulates an agent in the middle of a copy. */
  async function frozenByAgent(limitMs: number): Promise<number> {
    const script = `import { whileFrozen } from '${import.meta.dirname}/freeze.ts';
      await whileFrozen(${JSON.stringify(volume)}, ${limitMs}, () => new Promise(() => console.log('frozen')));`;
    const agent = spawn(process.execPath, ['--input-type=module', '-e', script], { detached: true });
    onTestFinished(() => void agent.kill('SIGKILL'));
    await once(agent.stdout, 'data');
    return agent.pid!;
  }

  test('lasts while its work runs, and a second freeze fails without thawing it', async () => {
    await whileFrozen(volume, longMs, async () => {
      await expect(whileFrozen(volume, longMs, async () => undefined)).rejects.toThrow(/cannot freeze.*busy/);
      expect(await isFrozen(volume.mountPoint)).toBe(true);
    });
    expect(await isFrozen(volume.mountPoint)).toBe(false);
  });

  test('ends at its time limit, and fails with PauseError if the work took longer', async () => {
    await expect(whileFrozen(volume, 1_000, thawed)).rejects.toThrow(PauseError);
  });

  test('fails if another process thawed the volume', async () => {
    const thaw = async () => void (await run('fsfreeze', ['--unfreeze', volume.mountPoint]));
    await expect(whileFrozen(volume, longMs, thaw)).rejects.toThrow('another process thawed');
  });

  test('is refused if another file system is mounted at the mount point', async () => {
    const other = await driver.mount(await driver.createVolume('other', 32n), undefined, '-other');
    const work = vi.fn();
    await expect(whileFrozen({ ...volume, mountPoint: other }, longMs, work)).rejects.toThrow('is not mounted at');
    expect(work).not.toHaveBeenCalled();
  });

  test('fails and is thawed by the agent if its guard process is killed', async () => {
    await expect(whileFrozen(volume, longMs, async () => void (await killGuard()))).rejects.toThrow('was killed');
    expect(await isFrozen(volume.mountPoint)).toBe(false);
  });

  test('ends when the agent is killed with all its children and its process group', async () => {
    const pid = await frozenByAgent(longMs);
    expect(await isFrozen(volume.mountPoint)).toBe(true);
    for (const child of await listProcesses()) if (child.parent === pid) signalProcess(child.pid, 'SIGKILL');
    signalProcess(-pid, 'SIGKILL');
    await thawed();
  });

  test('ends at its limit when the agent hangs', async () => {
    signalProcess(await frozenByAgent(3_000), 'SIGSTOP');
    await thawed();
  });

  test('is thawed by the next agent, which also kills its guard process', async () => {
    await frozenByAgent(longMs);
    await restarted();
    expect(await scripts()).toEqual([]);
    expect(await isFrozen(volume.mountPoint)).toBe(false);
  });

  test("by an earlier version's copy script is thawed at restart, and the script is killed", async () => {
    const building = join(driver.disk, 'unfinished/3f0e');
    mkdirSync(building, { recursive: true });
    writeFileSync(join(building, 'record.json'), JSON.stringify({ id: '3f0e', volumeId: id }));
    const script = `trap 'exit 1' HUP INT TERM; trap 'fsfreeze --unfreeze "$3"' EXIT
      fsfreeze --freeze "$3"; echo frozen; sleep 600`;
    const old = spawn('sh', ['-c', script, 'copy', volume.image, join(building, 'image'), volume.mountPoint, '']);
    onTestFinished(() => void old.kill('SIGKILL'));
    await once(old.stdout, 'data');
    const ended = once(old, 'exit');
    await restarted();
    expect(await ended).toEqual([null, 'SIGKILL']);
    expect(await scripts()).toEqual([]);
    expect(await isFrozen(volume.mountPoint)).toBe(false);
    expect(existsSync(building)).toBe(false);
  });

  test('that a power cut interrupts leaves an intact volume and no snapshot', async () => {
    const disk = join(driver.folder, 'second');
    const after = new TestDriver();
    onTestFinished(() => after.remove());
    await mountDisk(disk, 'ext4', 128);
    await driver.unmount(id);
    await driver.deleteVolume(id);
    await driver.start({ disks: [disk] });
    const volumeId = await driver.createVolume('second', 32n);
    const place = await driver.mount(volumeId);
    await writeFile(join(place, 'file'), 'acknowledged', { flush: true });
    // Captures the disk's content while the volume is frozen and the snapshot is incomplete.
    const cut = async () => {
      await run('fsfreeze', ['--freeze', place]);
      await run('cp', [`${disk}.image`, `${after.disk}.image`]);
      await run('fsfreeze', ['--unfreeze', place]);
      throw new Error('power cut');
    };
    await expect(driver.transfers.withSnapshot(volumeId, cut, async () => undefined)).rejects.toThrow('power cut');
    await driver.unmount(volumeId);
    mkdirSync(after.disk);
    await run('mount', ['-o', 'loop', `${after.disk}.image`, after.disk]);
    expect(readdirSync(join(after.disk, 'unfinished'))).toHaveLength(1);
    await after.start();
    const again = await after.mount(volumeId);
    expect(readFileSync(join(again, 'file'), 'utf8')).toBe('acknowledged');
    expect(await isFrozen(again)).toBe(false);
    expect(existsSync(join(after.disk, 'unfinished'))).toBe(false);
    expect(readdirSync(join(after.disk, 'snapshots'))).toEqual([]);
  });

  test.for([true, false])('gives a copy that equals the frozen image (tracked: %s)', async (isTracked, { skip }) => {
    const to = join(driver.folder, 'copy');
    const steps = copySteps(volume, to);
    const tracker = await steps.track();
    await tracker?.stop();
    if (isTracked && !tracker) skip('this kernel cannot trace block requests');
    const file = await open(join(volume.mountPoint, 'counters'), 'w');
    let isWriting = true;
    const writing = (async () => {
      for (let count = 0; isWriting; count++) {
        await file.write(String(count), ((count * 37) % 200) * 65_536);
        await file.datasync();
      }
    })();
    const whileFrozen: typeof steps.whileFrozen = (limitMs, work) =>
      steps.whileFrozen(limitMs, async (signal) => {
        await work(signal);
        await run('cmp', [volume.image, to]);
      });
    // This write is certain to come after the first copy.
    const around = (take: () => Promise<void>) => writeFile(join(volume.mountPoint, 'dump'), 'dump').then(take);
    const limits = { maxPauseMs: longMs, canReflink: false, hasRoomForCopy: () => true, around };
    const track = isTracked ? steps.track : async () => undefined;
    await copyWithinPause({ ...steps, whileFrozen, track }, limits).finally(async () => {
      isWriting = false;
      await writing;
      await file.close();
    });
    await run('e2fsck', ['-fn', to]);
    expect(await run('debugfs', ['-R', 'cat dump', to])).toBe('dump');
  });

  test('a volume that is sealed for a move can be neither mounted nor read in place until it is unsealed', async () => {
    await driver.unmount(id);
    await driver.transfers.seal(id, 'worker-2');
    await expect(driver.mount(id)).rejects.toThrow('being moved to node "worker-2"');
    await expect(driver.transfers.withUnused(id, async () => undefined)).rejects.toThrow('being moved');
    await driver.transfers.unseal(id);
    expect(readdirSync(await driver.mount(id))).toEqual([]);
  });
});
