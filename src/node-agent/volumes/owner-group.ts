/**
 * Applies `fsGroup`: makes the group own everything in a volume, with read and write access, and sets setgid so that
 * new files inherit it. Another pod may be changing the volume meanwhile, so entries are accessed through descriptors
 * and symlinks are never followed.
 */
import { constants, type Stats } from 'node:fs';
import { chmod, chown, lchown, lstat, open, readdir } from 'node:fs/promises';
import { type BytePath, joinBytes } from '../../lib/fs/byte-path.ts';
import { descriptorPath, O_PATH } from './safe-open.ts';

const SET_GROUP = 0o2000;
const FOLDER_BITS = SET_GROUP | 0o770;
const FILE_BITS = 0o660;
/** Tells chown(2) to keep the owner. */
const SAME_OWNER = -1;

/**
 * Applies the group to the directory tree. With `onlyIfRootDiffers`, the contents are assumed to be correct if the root
 * directory is.
 */
export async function giveToGroup(folder: BytePath, group: number, onlyIfRootDiffers: boolean): Promise<void> {
  const root = await lstat(folder);
  if (!(onlyIfRootDiffers && isGiven(root, group))) await giveEntry(folder, group);
}

/** Returns the directory's group if its setgid bit is set, which is taken to mean that this fsGroup was applied. */
export async function groupOfVolume(folder: BytePath): Promise<number | undefined> {
  const { gid, mode } = await lstat(folder);
  return (mode & SET_GROUP) === 0 ? undefined : gid;
}

async function giveEntry(path: BytePath, group: number): Promise<void> {
  const seen = await lstat(path).catch(unlessMissing);
  if (!seen || (!seen.isDirectory() && isGiven(seen, group))) return;
  const handle = await open(path, O_PATH | constants.O_NOFOLLOW).catch(unlessMissing);
  if (!handle) return;
  try {
    const [stats, opened] = [await handle.stat(), descriptorPath(handle)];
    if (stats.isSymbolicLink()) return await lchown(path, SAME_OWNER, group).catch(unlessMissing);
    if (stats.isDirectory())
      for (const name of (await readdir(opened, 'buffer').catch(unlessMissing)) ?? [])
        await giveEntry(joinBytes(opened, name), group);
    // The directory is changed after its contents, so that `onlyIfRootDiffers` does not skip a tree whose update was
    // interrupted.
    const bits = bitsFor(stats);
    if (stats.gid !== group) await chown(opened, SAME_OWNER, group);
    if ((stats.mode & bits) !== bits) await chmod(opened, (stats.mode & 0o7777) | bits);
  } finally {
    await handle.close();
  }
}

function bitsFor(stats: Stats): number {
  return stats.isDirectory() ? FOLDER_BITS : FILE_BITS;
}

function isGiven(stats: Stats, group: number): boolean {
  return stats.gid === group && (stats.mode & bitsFor(stats)) === bitsFor(stats);
}

function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
