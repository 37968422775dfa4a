/** The file system in an image: ext4, which can grow while it is mounted. */
import { open } from 'node:fs/promises';
import { run, runForCode } from './commands.ts';
import { isDetached } from './loop-devices.ts';

const blockBytes = 4096;
/** The exit code with which e2fsck reports that it corrected errors. */
const mended = 1;

/** The superblock's offset in the image, and the offsets of its fields. */
const superblock = { offset: 1024, inodes: 0, incompatibleFeatures: 0x60 };
const needsRecovery = 0x4;

/**
 * Creates an ext4 file system in the image. It reserves no blocks for root, lets every user write, and becomes
 * read-only after a disk error. It has at least `inodes` inodes, and never fewer than the default for its size.
 */
export async function formatImage(image: string, inodes = 0): Promise<void> {
  const format = (...options: string[]) =>
    run('mkfs.ext4', ['-q', '-F', '-m', '0', '-b', String(blockBytes), '-e', 'remount-ro', ...options, image]);
  await format();
  // mkfs rounds the inodes of each block group down to a multiple of 8, so the first request can fall short.
  for (const wanted of [inodes, Math.ceil(inodes * 1.05) + 64])
    if ((await inodeCount(image)) < inodes) await format('-N', String(wanted));
  // Sets the root directory's mode with debugfs, because mkfs has `root_perms` only since e2fsprogs 1.47.1.
  await run('debugfs', ['-w', '-R', 'set_inode_field / mode 040777', image]);
}

/** The number of inodes, used or free, of the file system in an image. */
export function inodeCount(image: string): Promise<number> {
  return readSuperblock(image, superblock.inodes);
}

/**
 * Replays the journal of an image that was not unmounted cleanly, as its next mount would. The image must not be
 * mounted.
 */
export async function replayJournal(image: string): Promise<void> {
  const isClean = async () => ((await readSuperblock(image, superblock.incompatibleFeatures)) & needsRecovery) === 0;
  if (await isClean()) return;
  await runForCode('e2fsck', ['-p', '-E', 'journal_only', image]);
  if (!(await isClean())) throw new Error(`cannot replay the volume's journal: run "e2fsck -f ${image}"`);
}

async function readSuperblock(image: string, field: number): Promise<number> {
  const file = await open(image, 'r');
  const { buffer } = await file.read(Buffer.alloc(4), 0, 4, superblock.offset + field).finally(() => file.close());
  return buffer.readUInt32LE();
}

/**
 * Mounts an image. After an unclean shutdown the kernel recovers it. If the mount fails and the image has no loop
 * device, e2fsck tries to repair it and the mount is retried.
 */
export async function mountImage(image: string, target: string, options: readonly string[]): Promise<void> {
  // Disables discards and lazy inode table zeroing, which a loop device would turn into holes in the image.
  const all = ['loop', ...options, 'nodiscard', 'noinit_itable'];
  // Forces read-write unless the options include `ro`. Otherwise mount would reuse the read-only loop device of a
  // backup that is ending, and give pods a read-only volume.
  const access = options.some((flags) => flags.split(',').includes('ro')) ? [] : ['--read-write'];
  const mount = () => run('mount', [...access, '-t', 'ext4', '-o', all.join(','), image, target]);
  await mount().catch(async (error) => {
    // Runs e2fsck only if no loop device is attached, because e2fsck cannot detect that an image is mounted through
    // one.
    if (!(await isDetached(image))) throw error;
    if ((await runForCode('e2fsck', ['-p', image])) > mended) throw error;
    await mount();
  });
}

/** Grows the file system to fill its device or image. Growing a mounted file system needs CAP_SYS_RESOURCE. */
export async function growFileSystem(device: string): Promise<void> {
  await run('resize2fs', [device]);
}

/** Checks the file system and grows it to fill its image. The image must not be mounted. */
export async function growUnmounted(image: string): Promise<void> {
  // resize2fs refuses to run without this check.
  if ((await runForCode('e2fsck', ['-f', '-p', image])) > mended)
    throw new Error('e2fsck could not check the file system, or found errors that it cannot repair automatically');
  await growFileSystem(image);
}
