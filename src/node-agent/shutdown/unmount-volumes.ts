/**
 * Unmounts pods' volumes at a host's shutdown. Once the agent has exited, systemd logs out of iSCSI targets and stops
 * the network, and a file system that is still mounted then loses its last writes.
 */
import { realpath } from 'node:fs/promises';
import { type MountPoint, readMounts } from '../../lib/fs/mountinfo.ts';
import type { Logger } from '../../lib/logger.ts';
import { tryProgram } from '../../lib/process/run-program.ts';

/**
 * The timeout of one unmount attempt. Both attempts fit in the part of `TimeoutStopSec` that remains after the pods'
 * grace periods.
 */
const roundTimeoutMs = 10_000;
/**
 * The number of unmount attempts. A second is needed because a mount is busy while another file system is mounted below
 * it.
 */
const rounds = 2;

/**
 * Unmounts the file systems below `roots`, the directories under which pods' volumes are mounted or staged. Never
 * rejects.
 */
export async function unmountVolumes(roots: readonly string[], logger: Pick<Logger, 'warn'>): Promise<void> {
  try {
    const resolved = await Promise.all(roots.map((root) => realpath(root)));
    const list = async () => mountsByDevice(await readMounts(), resolved);
    // Each file system is unmounted by its own process, so that an unresponsive server delays no other volume.
    for (let round = 0; round < rounds; round++) await Promise.all((await list()).map(unmount));
    const left = (await list()).flat();
    if (left.length > 0) logger.warn({ mounts: left }, 'some volumes could not be unmounted during host shutdown');
  } catch (err) {
    logger.warn({ err }, 'cannot unmount the volumes during host shutdown');
  }
}

/** Returns the mount points below `roots`, grouped by device, the most recently mounted first. */
function mountsByDevice(mounts: readonly MountPoint[], roots: readonly string[]): string[][] {
  const below = mounts.filter(({ target }) => roots.some((root) => target.startsWith(`${root}/`))).reverse();
  return [...Map.groupBy(below, ({ device }) => device).values()].map((group) => group.map(({ target }) => target));
}

/** Does not wait for a process that is stuck in the kernel. The caller reports what is left. */
function unmount(targets: readonly string[]): Promise<void> {
  const timeoutMs = { none: 'it may still be writing data, and then goes on to the remaining targets' };
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, roundTimeoutMs);
    tryProgram('umount', ['--no-canonicalize', ...targets], { timeoutMs })
      .finally(() => clearTimeout(timer))
      .then(() => resolve(), reject);
  });
}
