/** Measures a directory like `du -x`: counts allocated blocks, counts each inode once, and stays on one file system. */
import { lstat, opendir, statfs } from 'node:fs/promises';
import { type BytePath, joinBytes } from '../../lib/fs/byte-path.ts';

export interface DiskUsage {
  readonly bytes: number;
  readonly inodes: number;
}

const BLOCK_BYTES = 512;
/**
 * A pod can create too many files to count. Once this many are counted, no further directory is opened and the partial
 * result is returned.
 */
const MAX_ENTRIES = 1_000_000;

export async function diskUsage(folder: string): Promise<DiskUsage> {
  const top = await lstat(folder).catch(() => undefined);
  if (!top) return { bytes: 0, inodes: 0 };
  const seen = new Set<number>([top.ino]);
  let bytes = top.blocks * BLOCK_BYTES;
  const waiting: BytePath[] = top.isDirectory() ? [folder] : [];
  for (let at = waiting.pop(); at !== undefined && seen.size < MAX_ENTRIES; at = waiting.pop()) {
    // Skips a directory that cannot be opened, for example because it was removed meanwhile.
    const entries = await opendir(at, { encoding: 'buffer' as BufferEncoding }).catch(() => undefined);
    if (!entries) continue;
    for await (const entry of entries) {
      const path = joinBytes(at, entry.name);
      const stats = await lstat(path).catch(() => undefined);
      if (!stats || stats.dev !== top.dev || seen.has(stats.ino)) continue;
      seen.add(stats.ino);
      bytes += stats.blocks * BLOCK_BYTES;
      if (stats.isDirectory()) waiting.push(path);
    }
  }
  return { bytes, inodes: seen.size };
}

export interface FileSystemUsage {
  readonly capacityBytes: number;
  readonly availableBytes: number;
  readonly inodes: number;
  readonly inodesFree: number;
}

/** Returns the usage of the whole file system that contains `path`. */
export async function fileSystemUsage(path: string): Promise<FileSystemUsage> {
  const { blocks, bavail, bsize, files, ffree } = await statfs(path);
  return { capacityBytes: blocks * bsize, availableBytes: bavail * bsize, inodes: files, inodesFree: ffree };
}
