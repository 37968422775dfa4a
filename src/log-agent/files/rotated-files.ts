/** Opens a node file and its rotated versions as they were at one moment. */
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { rotatedNames } from './plain-files.ts';

/**
 * The number of attempts to get a stable listing. Rotation is quick, so a directory that changes during all of them is
 * reported as an error.
 */
const maxAttempts = 20;

export interface ListedFile {
  readonly path: string;
  readonly inode: number;
  readonly sizeBytes: number;
  readonly modifiedMs: number;
  /** Whether this is the active file rather than a rotated one. */
  readonly isCurrent: boolean;
}

export interface OpenFile extends ListedFile {
  readonly handle: FileHandle;
}

/**
 * Calls `inspect` with the non-empty files, oldest first, and repeats that if a rotation happened meanwhile. Returns
 * undefined if the directory does not exist.
 *
 * @throws Error from the file system
 */
export async function inspectFiles<T>(
  path: string,
  inspect: (files: readonly OpenFile[]) => Promise<T>,
): Promise<T | undefined> {
  const layoutOf = (files: readonly ListedFile[]) =>
    files
      .map((file) => `${file.path}:${file.inode}`)
      .sort()
      .join();
  let listed = await list(path);
  for (let attempt = 0; listed; attempt++) {
    if (attempt === maxAttempts)
      throw new Error(`cannot list the rotated files of ${path}, because they keep changing`);
    const opened: OpenFile[] = [];
    try {
      for (const file of listed) {
        const handle = await open(file.path, 'r').catch(unlessMissing);
        if (handle) opened.push({ ...file, handle });
      }
      const result = await inspect(opened);
      listed = await list(path);
      if (listed && layoutOf(listed) === layoutOf(opened)) return result;
    } finally {
      await Promise.all(opened.map(({ handle }) => handle.close()));
    }
  }
  return undefined;
}

async function list(path: string): Promise<ListedFile[] | undefined> {
  const [folder, current] = [dirname(path), basename(path)];
  const names = await readdir(folder).catch(unlessMissing);
  if (!names) return undefined;
  const rotated = rotatedNames(current);
  const files: ListedFile[] = [];
  for (const name of names.filter((one) => one === current || rotated.test(one))) {
    const stats = await stat(join(folder, name)).catch(unlessMissing);
    if (!stats?.isFile() || stats.size === 0) continue;
    const { ino: inode, size: sizeBytes, mtimeMs: modifiedMs } = stats;
    files.push({ path: join(folder, name), inode, sizeBytes, modifiedMs, isCurrent: name === current });
  }
  return files.sort((a, b) => Number(a.isCurrent) - Number(b.isCurrent) || a.modifiedMs - b.modifiedMs);
}

export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ENOTDIR') throw error;
  return undefined;
}
