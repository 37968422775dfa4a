/** `fsGroup`: everything in a volume belongs to a group that may read and write it, and what is made in it later does too. */
import { chmod, lchown, lstat, readdir } from 'node:fs/promises';
import { type BytePath, joinBytes } from '../../lib/fs/byte-path.ts';

const SET_GROUP = 0o2000;
const FOLDER_BITS = SET_GROUP | 0o770;
const FILE_BITS = 0o660;

/** `onlyIfRootDiffers`: what is in it is believed to be right when the folder itself is. */
export async function giveToGroup(folder: BytePath, group: number, onlyIfRootDiffers: boolean): Promise<void> {
  const { gid, mode } = await lstat(folder);
  if (onlyIfRootDiffers && gid === group && (mode & FOLDER_BITS) === FOLDER_BITS) return;
  for (const entry of await readdir(folder, { withFileTypes: true, encoding: 'buffer' })) {
    const path = joinBytes(folder, entry.name);
    if (entry.isDirectory()) await giveToGroup(path, group, false);
    else await giveOne(path, group, FILE_BITS);
  }
  // The folder last: until then, somebody who was interrupted begins anew.
  await giveOne(folder, group, FOLDER_BITS);
}

async function giveOne(path: BytePath, group: number, bits: number): Promise<void> {
  const before = await lstat(path);
  if (before.gid !== group) await lchown(path, before.uid, group);
  if (!before.isSymbolicLink() && (before.mode & bits) !== bits) await chmod(path, (before.mode & 0o7777) | bits);
}
