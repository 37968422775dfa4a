/** The file system in an image: ext4, which can grow while it is mounted. */
import { run, runForCode } from './commands.ts';
import { isDetached } from './loop-devices.ts';

const blockBytes = 4096;
/** Of e2fsck: what was wrong is mended. */
const mended = 1;

/** No share of it is kept for root, and after an error of the disk it can only be read. Every user may write to it. */
export async function formatImage(image: string): Promise<void> {
  await run('mkfs.ext4', ['-q', '-F', '-m', '0', '-b', String(blockBytes), '-e', 'remount-ro', image]);
  // mkfs has root_perms only since e2fsprogs 1.47.1.
  await run('debugfs', ['-w', '-R', 'set_inode_field / mode 040777', image]);
}

/** One that was not closed well is put right by the kernel, or else here. */
export async function mountImage(image: string, target: string, options: readonly string[]): Promise<void> {
  // A loop device turns discards and the zeroing of inode tables into holes in the image.
  const all = ['loop', ...options, 'nodiscard', 'noinit_itable'];
  const mount = () => run('mount', ['-t', 'ext4', '-o', all.join(','), image, target]);
  await mount().catch(async (error) => {
    // e2fsck cannot tell that an image is mounted through a loop device.
    if (!(await isDetached(image))) throw error;
    if ((await runForCode('e2fsck', ['-p', image])) > mended) throw error;
    await mount();
  });
}

/** `device` or image: it fills it. Mounted ones need the capability SYS_RESOURCE. */
export async function growFileSystem(device: string): Promise<void> {
  await run('resize2fs', [device]);
}

/** Not while it is mounted. */
export async function growUnmounted(image: string): Promise<void> {
  // Without this resize2fs refuses.
  if ((await runForCode('e2fsck', ['-f', '-p', image])) > mended)
    throw new Error('the file system has errors that e2fsck does not mend by itself');
  await growFileSystem(image);
}
