/**
 * Image files. A volume's image is allocated in full: the file system inside acknowledges writes before they reach the
 * image, so a hole that cannot be filled corrupts data silently. Images of snapshots are sparse.
 */
import { open, stat, truncate } from 'node:fs/promises';
import { run } from './commands.ts';

/** `st_blocks` counts in these. */
const sectorBytes = 512;

/** Without a file system. */
export async function makeImage(path: string, bytes: number): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    await file.truncate(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Never less: data would be cut off. */
export async function growImage(path: string, bytes: number): Promise<void> {
  if ((await stat(path)).size < bytes) await truncate(path, bytes);
}

/**
 * Allocates the holes of an image without changing its content; safe while it is mounted. Does nothing on file systems
 * without fallocate(2). @throws Error when the disk is full
 */
export async function allocateImage(path: string): Promise<void> {
  const { size } = await stat(path);
  await run('env', ['LC_ALL=C', 'fallocate', '--keep-size', '--length', String(size), path]).catch((error: Error) => {
    if (!/not supported|unsupported/.test(error.message)) throw error;
  });
}

/** Prints the KiB of all extents that are allocated but were never written. */
const unwrittenKib = `filefrag -s -v -k "$1" | awk -F: '/^ *[0-9]+:.*unwritten/ { sum += $4 } END { printf "%.0f", sum }'`;

/** An upper bound of what a sparse copy takes. */
export async function writtenBytes(path: string): Promise<number> {
  const unwritten = Number(await run('sh', ['-c', unwrittenKib, 'extents', path]).catch(() => 0)) * 1024;
  return Math.max(0, (await allocatedBytes(path)) - unwritten);
}

/** What it takes on its disk; 0: it is gone. */
export async function allocatedBytes(path: string): Promise<number> {
  const found = await stat(path).catch(() => undefined);
  return (found?.blocks ?? 0) * sectorBytes;
}

/**
 * One process of its own for all three steps: it thaws the file system also when the driver is killed meanwhile. When everything is killed, the next start
 * does that (`recover.ts`).
 */
const copying = `
if [ -n "$3" ]; then
  trap 'exit 1' HUP INT TERM
  trap '[ -z "$frozen" ] || fsfreeze --unfreeze "$3"' EXIT
  frozen=yes
  fsfreeze --freeze "$3" || { frozen=; exit 1; }
fi
cp --reflink=always "$1" "$2" 2>/dev/null && echo shared || cp --reflink=never --sparse=always "$1" "$2" || exit 1
[ -z "$4" ] || sync "$2"
`;

/**
 * Where the file system can, both share their data until one of them is written, which takes milliseconds.
 *
 * `mountPoint`: of the file system in the image, if it is mounted. Nobody writes there while it is copied. Resolves to whether data is shared.
 */
export async function copyImage(
  from: string,
  to: string,
  mountPoint: string | undefined,
  { isDurable = true } = {},
): Promise<boolean> {
  const args = [from, to, mountPoint ?? '', isDurable ? 'sync' : ''];
  return (await run('sh', ['-c', copying, 'copy', ...args])).trim() === 'shared';
}
