import { readlink, rm, symlink } from 'node:fs/promises';

/** Makes `place` a symlink to `path`, replacing any other file or symlink there. */
export async function showLink(path: string, place: string): Promise<void> {
  if ((await readlink(place).catch(() => undefined)) === path) return;
  await rm(place, { force: true });
  await symlink(path, place);
}
