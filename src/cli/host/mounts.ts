/** Lists and removes the mounts below a directory. */
import { readFileSync } from 'node:fs';
import { run, tryRun } from './run.ts';

/**
 * Returns the mount points at or below any of `folders`, latest first, from the text of /proc/self/mountinfo (proc(5)).
 */
export function mountsBelow(mountinfo: string, folders: readonly string[]): string[] {
  return mountinfo
    .split('\n')
    .map((line) => line.split(' ')[4])
    .filter((point): point is string => point !== undefined)
    .map((point) =>
      point.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8))),
    )
    .filter((point) => folders.some((folder) => point === folder || point.startsWith(`${folder}/`)))
    .reverse();
}

/** @throws Error when even a lazy unmount fails. */
export async function removeMounts(folders: readonly string[]): Promise<void> {
  // Repeats, because a mount may hide another one.
  for (let round = 0; round < 10; round++) {
    const points = mountsBelow(readFileSync('/proc/self/mountinfo', 'utf8'), folders);
    if (points.length === 0) return;
    for (const point of points) {
      const result = await tryRun('umount', [point]);
      if (result.exitCode !== 0) await run('umount', ['--lazy', point]);
    }
  }
}
