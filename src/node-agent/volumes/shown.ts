import { readlink } from 'node:fs/promises';
import { isMountPoint, type Mounter } from './mounts.ts';

/**
 * Whether `place` is a symlink or a mount point. It does not access the mount, because an unreachable server would
 * block the agent.
 */
export async function isShown(mounter: Mounter, place: string): Promise<boolean> {
  const link = await readlink(place).catch(() => undefined);
  return link !== undefined || (await isMountPoint(mounter, place));
}
