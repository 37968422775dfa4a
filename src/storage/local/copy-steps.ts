/** Implements the {@link CopySteps} of an image copy on real files, and helpers for copying an unmounted image. */
import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import type { CopySteps } from './bounded-copy.ts';
import { run, runToEnd } from './commands.ts';
import { whileFrozen } from './freeze.ts';
import { type MountedVolume, writtenSectors } from './loop-devices.ts';
import { RangeCopier } from './range-copier.ts';
import { trackWrites } from './write-tracker.ts';

/** Twice the longest kernel tick (10 ms), which is the resolution of a file's modification time. */
const tickMs = 20;

export function copySteps(volume: MountedVolume, to: string, canceled?: AbortSignal): CopySteps {
  const { image, mountPoint, device } = volume;
  const either = (signal?: AbortSignal) => AbortSignal.any([signal, canceled].filter((one) => one !== undefined));
  let copier: RangeCopier | undefined;
  return {
    nowMs: () => performance.now(),
    flush: () => runToEnd('sync', ['--file-system', mountPoint], canceled),
    writtenSectors: () => writtenSectors(device),
    whileFrozen: (limitMs, work) => whileFrozen(volume, limitMs, work),
    async track() {
      const tracker = await trackWrites(volume);
      return tracker && { ...tracker, stop: () => tracker.stop().finally(() => copier?.close()) };
    },
    reflink: (signal) => reflink(image, to, either(signal)),
    copyAll: (signal) => copySparse(image, to, either(signal)),
    copyRanges(ranges, signal) {
      copier ??= new RangeCopier(image, to);
      return copier.copy(ranges, either(signal));
    },
    syncCopy: () => runToEnd('sync', [to], canceled),
  };
}

export function reflink(from: string, to: string, signal?: AbortSignal): Promise<void> {
  return runToEnd('cp', ['--reflink=always', from, to], signal);
}

export function copySparse(from: string, to: string, signal?: AbortSignal): Promise<void> {
  return runToEnd('cp', ['--reflink=never', '--sparse=always', from, to], signal);
}

/** Whether a copy of `image` in `directory` can share its blocks. */
export async function canReflink(image: string, directory: string): Promise<boolean> {
  if ((await stat(image)).dev !== (await stat(directory)).dev) return false;
  const probe = await mkdtemp(join(directory, 'probe-'));
  try {
    await writeFile(join(probe, 'a'), 'probe');
    await run('cp', ['--reflink=always', join(probe, 'a'), join(probe, 'b')]);
    return true;
  } catch {
    return false;
  } finally {
    await rm(probe, { recursive: true, force: true });
  }
}

/** Runs `read` on an image that should not be mounted. @throws Error if it was written during `read` */
export async function whileUnchanged<T>(image: string, read: () => Promise<T>): Promise<T> {
  const modifiedNs = async () => (await stat(image, { bigint: true })).mtimeNs;
  const before = await modifiedNs();
  await sleep(tickMs);
  const result = await read();
  if ((await modifiedNs()) !== before)
    throw new Error('the copy is invalid: the volume was written while it was being copied');
  return result;
}
