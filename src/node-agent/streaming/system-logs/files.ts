/**
 * Reads files and directories below the node's log directory. Pods can write there, so symlinks that lead out of it are
 * not followed.
 */
import { createReadStream } from 'node:fs';
import { type FileHandle, opendir } from 'node:fs/promises';
import type { Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { ApiError } from '../../../api/status.ts';
import { descriptorPath, openInside } from '../../volumes/safe-open.ts';

const MAX_LISTED_ENTRIES = 10_000;
/** For a larger file, only this much of the end is sent. */
const MAX_FILE_BYTES = 1024 ** 3;

/**
 * Opens a path below the log directory. Returns undefined if the path does not exist or leads out of the directory. The
 * caller closes the handle.
 */
export function openLog(directory: string, path: string): Promise<FileHandle | undefined> {
  return openInside(directory, path).catch((error: NodeJS.ErrnoException) => {
    // The list includes `undefined`, because `openInside` refuses a path with an error that has no code.
    const isBadPath = ['ENOENT', 'ENOTDIR', 'ELOOP', 'ENAMETOOLONG', 'ERR_INVALID_ARG_VALUE', undefined];
    if (isBadPath.includes(error.code)) return undefined;
    throw error;
  });
}

/**
 * Copies the file's current content, at most the last `MAX_FILE_BYTES`, without ending `output`.
 * @throws ApiError for anything but a regular file
 */
export async function copyLog(handle: FileHandle, output: Writable): Promise<void> {
  const stats = await handle.stat();
  if (!stats.isFile()) throw new ApiError('BadRequest', 'only regular files can be read as logs');
  if (stats.size === 0) return;
  const range = { start: Math.max(0, stats.size - MAX_FILE_BYTES), end: stats.size - 1 };
  await pipeline(createReadStream(descriptorPath(handle), range), output, { end: false });
}

/**
 * Returns a directory listing as HTML with one link per entry, up to `MAX_LISTED_ENTRIES`. `base` is prepended to each
 * link.
 */
export async function listLogs(handle: FileHandle, base: string): Promise<string> {
  const lines: string[] = [];
  for await (const entry of await opendir(descriptorPath(handle))) {
    if (lines.length === MAX_LISTED_ENTRIES) {
      lines.push(`Only ${MAX_LISTED_ENTRIES} entries are listed.\n`);
      break;
    }
    const slash = entry.isDirectory() ? '/' : '';
    const text = entry.name.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
    lines.push(`<a href="${base}${encodeURIComponent(entry.name)}${slash}">${text}${slash}</a>\n`);
  }
  return `<!doctype html>\n<pre>\n${lines.sort().join('')}</pre>\n`;
}
