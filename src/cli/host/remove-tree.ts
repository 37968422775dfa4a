/**
 * Removes a directory tree without entering another file system. A disk, share or pod volume that is mounted below
 * stays untouched.
 */
import { existsSync, lstatSync, readdirSync, readFileSync, rmdirSync, unlinkSync } from 'node:fs';
import { type BytePath, joinBytes } from '../../lib/fs/byte-path.ts';
import { mountsBelow } from './mounts.ts';

/**
 * Returns the mount points that were kept. They, the `spared` paths and the parent directories of both stay in place.
 */
export function removeTree(
  folder: string,
  mountinfo = readFileSync('/proc/self/mountinfo', 'utf8'),
  spared: ReadonlySet<string> = new Set(),
): string[] {
  if (!existsSync(folder)) return [];
  // Comparing devices is not enough, because a bind mount has the same device.
  const mounts = new Set(mountsBelow(mountinfo, [folder]));
  const { dev } = lstatSync(folder);
  const kept: string[] = [];
  const empty = (path: BytePath): boolean => {
    let isEmpty = true;
    for (const name of readdirSync(path, 'buffer')) {
      const child = joinBytes(path, name);
      const text = child.toString();
      const stat = lstatSync(child);
      if (mounts.has(text) || (stat.isDirectory() && stat.dev !== dev)) {
        kept.push(text);
        isEmpty = false;
      } else if (spared.has(text)) isEmpty = false;
      else if (!stat.isDirectory()) unlinkSync(child);
      else if (empty(child)) rmdirSync(child);
      else isEmpty = false;
    }
    return isEmpty;
  };
  // If the directory is itself a mount point, it is emptied but kept.
  if (empty(folder) && !mounts.has(folder)) rmdirSync(folder);
  return kept;
}
