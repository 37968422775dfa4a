/**
 * Folders and files that hold secrets are their owner's alone: 0700 and 0600. What an earlier version or a hand left open is put right at every
 * start. Links are not followed and other file systems not entered, so that nothing but our own files is touched.
 */
import { chmodSync, type Dirent, lstatSync, readdirSync, type Stats } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from './durable-file.ts';

const forOthers = 0o077;

/** Makes the folder, or closes it where it is there. @throws Error when it cannot be made or belongs to somebody else */
export function closeFolder(path: string): void {
  makeDirectorySync(path);
  close(path, lstatSync(path));
}

/** Closes a file or a folder with all that is in it. Returns what could not be closed, as `PATH: WHY`; what is missing needs nothing. */
export function closeTree(path: string): string[] {
  const problems: string[] = [];
  const visit = (at: string, device: number | undefined): void => {
    try {
      const stats = lstatSync(at);
      if (device !== undefined && stats.dev !== device) return;
      const isFolder = stats.isDirectory();
      if (!isFolder && !stats.isFile()) return;
      close(at, stats);
      if (isFolder) for (const { name } of entriesOf(at)) visit(join(at, name), stats.dev);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'ENOENT') problems.push(`${at}: ${message}`);
    }
  };
  visit(path, undefined);
  return problems;
}

function entriesOf(folder: string): Dirent[] {
  return readdirSync(folder, { withFileTypes: true });
}

function close(path: string, { mode }: Stats): void {
  if ((mode & forOthers) !== 0) chmodSync(path, mode & 0o7700);
}
