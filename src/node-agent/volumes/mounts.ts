/** The mounts that the agent creates for pods, such as tmpfs volumes and subPath bind mounts. */
import { readFile, realpath, stat } from 'node:fs/promises';
import { dirname, sep } from 'node:path';
import { parseMounts } from '../../lib/fs/mountinfo.ts';
import { runWithin, TimeoutError } from './run-within.ts';

const COMMAND_TIMEOUT_MS = 10_000;
/** A file server may be slow to respond. */
const MOUNT_TIMEOUT_MS = 60_000;

export interface MountRequest {
  /** The file system type, or `bind` for a bind mount. */
  readonly type: string;
  readonly source: string;
  readonly target: string;
  /** The options, as for `mount -o`. */
  readonly options: readonly string[];
}

export interface Mounter {
  /** @throws Error with the output of `mount` */
  mount(request: MountRequest): Promise<void>;
  /**
   * Mounts a tmpfs, with `options` as for `mount -o`.
   * @throws Error
   */
  tmpfs(target: string, options: string): Promise<void>;
  /** Bind-mounts `source` at `target`, which must exist and be of the same kind (file or directory). @throws Error */
  bind(source: string, target: string): Promise<void>;
  /** Whether another file system is mounted at `target`. */
  isMounted(target: string): Promise<boolean>;
  /**
   * Unmounts `target`, with force if the first attempt times out, as with an unreachable server.
   * @throws Error if that fails, for example because the mount is in use
   */
  unmount(target: string): Promise<void>;
  /**
   * Returns the mount points below a directory, the most recently mounted first. A point with two mounts is listed
   * twice.
   */
  below(folder: string): Promise<string[]>;
  /** Returns all mount points of the directory that is mounted at `target`, including `target` itself. */
  alike(target: string): Promise<string[]>;
}

export function createMounter(): Mounter {
  return {
    async mount({ type, source, target, options }) {
      const how = type === 'bind' ? ['--bind'] : ['-t', type];
      const more = options.length > 0 ? ['-o', options.join(',')] : [];
      // `--` ends the options, because a pod chooses the source of an NFS volume, which must not be read as an option.
      await runWithin(MOUNT_TIMEOUT_MS, 'mount', [...how, ...more, '--', source, target]).catch((error) => {
        if (!(error instanceof TimeoutError)) throw error;
        const problem = `"${source}" could not be mounted within ${MOUNT_TIMEOUT_MS / 1000} s: check that its server responds`;
        throw new Error(problem, { cause: error });
      });
    },
    async tmpfs(target, options) {
      await runWithin(COMMAND_TIMEOUT_MS, 'mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', target]);
    },
    async bind(source, target) {
      await runWithin(COMMAND_TIMEOUT_MS, 'mount', ['--no-canonicalize', '--bind', source, target]);
    },
    async isMounted(target) {
      const [own, above] = await Promise.all(
        [target, dirname(target)].map((path) => stat(path).catch(() => undefined)),
      );
      return own !== undefined && own.dev !== above?.dev;
    },
    async unmount(target) {
      await runWithin(COMMAND_TIMEOUT_MS, 'umount', [target]).catch(async (error) => {
        if (!(error instanceof TimeoutError)) throw error;
        await runWithin(COMMAND_TIMEOUT_MS, 'umount', ['--force', target]);
      });
    },
    async below(folder) {
      const real = await realpath(folder).catch(() => undefined);
      if (real === undefined) return [];
      const points = mountPointsBelow(await readFile('/proc/self/mountinfo', 'utf8'), real);
      return points.map((point) => folder + point.slice(real.length));
    },
    async alike(target) {
      return mountsAlike(await readFile('/proc/self/mountinfo', 'utf8'), target);
    },
  };
}

/** Whether the same source is also mounted elsewhere below `folder`. */
export async function hasOtherMounts(mounter: Mounter, target: string, folder: string): Promise<boolean> {
  return (await mounter.alike(target)).some((path) => path !== target && path.startsWith(folder + sep));
}

/**
 * Whether `path` is a mount point. Unlike `Mounter.isMounted`, this also detects bind mounts within the same file
 * system.
 */
export async function isMountPoint(mounter: Mounter, path: string): Promise<boolean> {
  return (await mounter.below(dirname(path))).includes(path);
}

/**
 * Returns the mount points below `folder`, the most recently mounted first. `mountinfo` is the text of
 * /proc/PID/mountinfo.
 */
export function mountPointsBelow(mountinfo: string, folder: string): string[] {
  return parseMounts(mountinfo)
    .map(({ target }) => target)
    .filter((path) => path.startsWith(folder + sep))
    .reverse();
}

/** Returns the mount points in `mountinfo` with the same device and root as the mount at `target`. */
export function mountsAlike(mountinfo: string, target: string): string[] {
  const mounts = parseMounts(mountinfo);
  const own = mounts.findLast((mount) => mount.target === target);
  return mounts.filter(({ device, root }) => device === own?.device && root === own.root).map((mount) => mount.target);
}
