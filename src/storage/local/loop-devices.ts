/** Finds, attaches, resizes and detaches the loop devices of an image, and finds their mounts. */
import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import { type MountPoint, readMounts } from '../../lib/fs/mountinfo.ts';
import { run } from './commands.ts';

export interface LoopDevice {
  /** The device node, such as `/dev/loop3`. */
  readonly path: string;
  /** The major and minor number, such as `7:3`. */
  readonly number: string;
}

export interface MountedVolume {
  readonly image: string;
  readonly device: LoopDevice;
  /** Where the root of its file system is mounted. */
  readonly mountPoint: string;
}

const blockDevices = '/sys/block';
/** The kernel detaches a device on its last close, which may be by udev shortly after an unmount. */
const detachWait = { tries: 20, pauseMs: 100 };

/**
 * Returns the image's loop devices, usually at most one. It reads sysfs and runs no program, because a pod's start
 * calls it several times. The kernel may see the disk under another path, so an image is matched by its file name and
 * its directory's name, which is the volume ID.
 */
export async function loopDevicesOf(image: string): Promise<LoopDevice[]> {
  const names = (await readdir(blockDevices)).filter((name) => name.startsWith('loop'));
  const ending = join(sep, basename(dirname(image)), basename(image));
  const found = await Promise.all(
    names.map(async (name) => {
      const shown = await readFile(join(blockDevices, name, 'loop/backing_file'), 'utf8').catch(() => '');
      if (!shown.trimEnd().endsWith(ending)) return [];
      const number = await readFile(join(blockDevices, name, 'dev'), 'utf8');
      return [{ path: `/dev/${name}`, number: number.trim() }];
    }),
  );
  return found.flat();
}

/**
 * Whether the image has no loop device, which proves that no mount namespace has it mounted. Waits up to two seconds
 * for a pending detach.
 */
export async function isDetached(image: string): Promise<boolean> {
  for (let tries = 0; tries < detachWait.tries; tries++) {
    if ((await loopDevicesOf(image)).length === 0) return true;
    await sleep(detachWait.pauseMs);
  }
  return false;
}

export async function attachLoop(image: string): Promise<LoopDevice> {
  const [there] = await loopDevicesOf(image);
  if (there) return there;
  await run('losetup', ['--find', image]);
  const [made] = await loopDevicesOf(image);
  if (!made) throw new Error(`no loop device is attached to ${image}`);
  return made;
}

/** Detaches the device. If it is still open, the kernel detaches it on its last close. */
export async function detachLoop({ path }: LoopDevice): Promise<void> {
  await run('losetup', ['--detach', path]);
}

/** Makes the device pick up the new size of its image. */
export async function refreshLoopSize({ path }: LoopDevice): Promise<void> {
  await run('losetup', ['--set-capacity', path]);
}

/** Returns the mount points of the device's file system, and the bind mounts of the device node. */
export function placesOf(device: LoopDevice, mounts: readonly MountPoint[]): string[] {
  const isNode = ({ root }: MountPoint) => root === `/${basename(device.path)}` || root === device.path;
  return mounts.filter((mount) => mount.device === device.number || isNode(mount)).map(({ target }) => target);
}

/** Returns undefined if the root of the image's file system is not mounted in this namespace. */
export async function mountedVolume(image: string): Promise<MountedVolume | undefined> {
  const mounts = await readMounts();
  for (const device of await loopDevicesOf(image)) {
    const mount = mounts.find((one) => one.device === device.number && one.root === '/');
    if (mount) return { image, device, mountPoint: mount.target };
  }
  return undefined;
}

/** The `st_dev` of the files on the device. */
export function deviceId({ number }: LoopDevice): number {
  const [major = 0, minor = 0] = number.split(':').map(Number);
  return major * 256 + (minor % 256) + Math.floor(minor / 256) * 2 ** 20;
}

/** The kernel's count of the sectors that were written or discarded on the device. */
export async function writtenSectors({ path }: LoopDevice): Promise<number> {
  const fields = (await readFile(join(blockDevices, basename(path), 'stat'), 'utf8')).trim().split(/\s+/);
  return Number(fields[6]) + Number(fields[13] ?? 0);
}
