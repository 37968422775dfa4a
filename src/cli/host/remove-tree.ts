/** Removes a folder without ever entering another file system: a disk, a share or a pod's volume that is mounted below stays as it is. */
import { existsSync, lstatSync, readdirSync, readFileSync, rmdirSync, unlinkSync } from 'node:fs';
import { type BytePath, joinBytes } from '../../lib/fs/byte-path.ts';
import { mountsBelow } from './mounts.ts';

/** `spared`: paths that stay, too. Returns the mount points below that were left alone, with the folders on the way to them. */
export function removeTree(
  folder: string,
  mountinfo = readFileSync('/proc/self/mountinfo', 'utf8'),
  spared: ReadonlySet<string> = new Set(),
): string[] {
  if (!existsSync(folder)) return [];
  // A bind mount is of the same device, so that alone would not do.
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
  // An administrator may have given the folder a disk of its own: then it is emptied and stays.
  if (empty(folder) && !mounts.has(folder)) rmdirSync(folder);
  return kept;
}
