/**
 * Creates, grows, allocates and copies image files. A volume's image is allocated in full where possible: the file
 * system inside acknowledges writes before they reach the image, so a hole that cannot be filled corrupts data
 * silently. Images of snapshots are sparse.
 */
import { open, stat, truncate } from 'node:fs/promises';
import { dirname } from 'node:path';
import { type CopyLimits, copyWithinPause } from './bounded-copy.ts';
import { run } from './commands.ts';
import { canReflink, copySparse, copySteps, reflink, whileUnchanged } from './copy-steps.ts';
import { mountedVolume } from './loop-devices.ts';

/** The unit of `st_blocks`. */
const sectorBytes = 512;

/** Creates a sparse image without a file system. */
export async function makeImage(path: string, bytes: number): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    await file.truncate(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Grows the image file to `bytes`. It never shrinks the image, which would cut off data. */
export async function growImage(path: string, bytes: number): Promise<void> {
  if ((await stat(path)).size < bytes) await truncate(path, bytes);
}

/**
 * Allocates the holes of an image without changing its content; safe while it is mounted. Does nothing on file systems
 * without fallocate(2). @throws Error when the disk is full
 */
export async function allocateImage(path: string): Promise<void> {
  const { size } = await stat(path);
  await run('env', ['LC_ALL=C', 'fallocate', '--keep-size', '--length', String(size), path]).catch((error: Error) => {
    if (!/not supported|unsupported/.test(error.message)) throw error;
  });
}

/** Prints the KiB of all extents that are allocated but were never written. */
const unwrittenKib = `filefrag -s -v -k "$1" | awk -F: '/^ *[0-9]+:.*unwritten/ { sum += $4 } END { printf "%.0f", sum }'`;

/** Returns an upper bound on the space that a sparse copy takes. */
export async function writtenBytes(path: string): Promise<number> {
  const unwritten = Number(await run('sh', ['-c', unwrittenKib, 'extents', path]).catch(() => 0)) * 1024;
  return Math.max(0, (await allocatedBytes(path)) - unwritten);
}

/** Returns the space that the file takes on disk, or 0 if it is missing or inaccessible. */
export async function allocatedBytes(path: string): Promise<number> {
  const found = await stat(path).catch(() => undefined);
  return (found?.blocks ?? 0) * sectorBytes;
}

/**
 * Determines the default pause limit for CSI snapshots and clones: a base time, plus time in proportion to the image's
 * allocated size. A user is waiting for the result, so the limit is meant to allow a whole copy under the freeze even
 * on a slow disk.
 */
const patientPause = { baseMs: 60_000, bytesPerMs: 5_000 };

export interface CopyOptions extends Partial<Pick<CopyLimits, 'around' | 'hasRoomForCopy'>> {
  readonly isDurable?: boolean | undefined;
  readonly maxPauseMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Makes a point-in-time copy of an image, and resolves to whether the two share their blocks. `mountPoint` is where the
 * image's file system is mounted, if it is. Unless `isDurable` is false, the copy is synced after the thaw.
 *
 * @throws PauseError if the pause limit cannot be met, or Error if the image may have changed during the copy
 */
export async function copyImage(
  from: string,
  to: string,
  mountPoint: string | undefined,
  options: CopyOptions = {},
): Promise<boolean> {
  const { isDurable = true, around = (take) => take(), hasRoomForCopy = () => true, signal } = options;
  const volume = mountPoint === undefined ? undefined : await mountedVolume(from);
  if (mountPoint !== undefined && !volume) throw new Error(`the volume is not mounted at ${mountPoint}`);
  let isShared = await canReflink(from, dirname(to));
  if (volume) {
    const { baseMs, bytesPerMs } = patientPause;
    const maxPauseMs = options.maxPauseMs ?? baseMs + Math.ceil((await allocatedBytes(from)) / bytesPerMs);
    const limits = { maxPauseMs, canReflink: isShared, hasRoomForCopy, around };
    isShared = await copyWithinPause(copySteps(volume, to, signal), limits);
  } else {
    const copy = async () => {
      if (isShared)
        await reflink(from, to, signal).catch((error: unknown) => {
          if (!hasRoomForCopy()) throw error;
          isShared = false;
        });
      if (!isShared) await copySparse(from, to, signal);
    };
    await around(() => whileUnchanged(from, copy));
  }
  if (isDurable) await run('sync', [to]);
  return isShared;
}
