/** A mounter for tests without root: a bind mount is a symlink, and a tmpfs is an ordinary directory. */
import { lstat, readlink, rename, rm, symlink } from 'node:fs/promises';
import { sep } from 'node:path';
import type { Mounter, MountRequest } from '../mounts.ts';

export class FakeMounter implements Mounter {
  readonly mounted = new Map<string, string>();

  async mount({ type, source, target, options }: MountRequest): Promise<void> {
    if (type === 'bind') await this.#show(source, target);
    this.mounted.set(target, [type, source, ...options].join(' '));
  }

  async tmpfs(target: string, options: string): Promise<void> {
    this.mounted.set(target, options);
  }

  async bind(source: string, target: string): Promise<void> {
    await this.#show(await readlink(source), target);
    this.mounted.set(target, source);
  }

  async #show(source: string, target: string): Promise<void> {
    await rename(target, `${target}.hidden`);
    await symlink(source, target);
  }

  async isMounted(target: string): Promise<boolean> {
    return this.mounted.has(target);
  }

  async unmount(target: string): Promise<void> {
    if (await lstat(`${target}.hidden`).catch(() => undefined)) {
      await rm(target);
      await rename(`${target}.hidden`, target);
    }
    this.mounted.delete(target);
  }

  async below(folder: string): Promise<string[]> {
    return [...this.mounted.keys()].filter((path) => path.startsWith(folder + sep)).reverse();
  }

  async alike(target: string): Promise<string[]> {
    return [...this.mounted].filter(([, source]) => source === this.mounted.get(target)).map(([path]) => path);
  }
}
