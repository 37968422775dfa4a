/** What is mounted where, as this process sees it: the lines of /proc/PID/mountinfo. */
import { readFile } from 'node:fs/promises';

export interface MountPoint {
  /** `MAJOR:MINOR` of the file system. */
  readonly device: string;
  /** Which of its folders or files is shown. */
  readonly root: string;
  readonly target: string;
  /** Of this place, such as `ro`; the file system has others. */
  readonly options: readonly string[];
}

/** In the order in which they were mounted. */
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

/** Spaces, tabs, line feeds and backslashes stand there as octal numbers. */
function unescapePath(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}
