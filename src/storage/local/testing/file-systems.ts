/** Helpers for tests that create, mount and freeze their own file systems. */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { run } from '../commands.ts';
import { allocateImage, makeImage } from '../images.ts';

export const canMount: boolean = process.getuid?.() === 0 && spawnSync('losetup', ['--find']).status === 0;

/** Detects a freeze by trying a second one, which the kernel refuses. Leaves the file system as it was. */
export async function isFrozen(mountPoint: string): Promise<boolean> {
  try {
    await run('fsfreeze', ['--freeze', mountPoint]);
  } catch (error) {
    if (/busy/.test((error as Error).message)) return true;
    throw error;
  }
  await run('fsfreeze', ['--unfreeze', mountPoint]);
  return false;
}

/** Mounts a new file system, whose image is stored next to the mount point. */
export async function mountDisk(mountPoint: string, type: 'ext4' | 'xfs', sizeMib: number): Promise<void> {
  const image = `${mountPoint}.image`;
  await makeImage(image, sizeMib * 2 ** 20);
  await run(`mkfs.${type}`, ['-q', ...(type === 'ext4' ? ['-m', '0'] : []), image]);
  await allocateImage(image);
  mkdirSync(mountPoint, { recursive: true });
  await run('mount', ['-o', 'loop', image, mountPoint]);
}
