/** Reads this process's mount table from /proc/self/mountinfo. */
import { readFile } from 'node:fs/promises';

export interface MountPoint {
  /** `MAJOR:MINOR` of the file system. */
  readonly device: string;
  /** The directory or file within the file system that is mounted. */
  readonly root: string;
  readonly target: string;
  /** The per-mount options, such as `ro`. Superblock options are not included. */
  readonly options: readonly string[];
}

/** Returns the mounts in the order in which the kernel lists them. */
export async function readMounts(): Promise<MountPoint[]> {
  return parseMounts(await readFile('/proc/self/mountinfo', 'utf8'));
}

export function parseMounts(mountinfo: string): MountPoint[] {
  return mountinfo
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [, , device = '', root = '', target = '', options = ''] = line.split(' ');
      return { device, root: unescapePath(root), target: unescapePath(target), options: options.split(',') };
    });
}

/** The kernel escapes spaces, tabs, line feeds and backslashes as octal numbers. */
function unescapePath(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
