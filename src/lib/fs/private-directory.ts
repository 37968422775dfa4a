/**
 * Restricts directories and files with secrets to their owner, by removing all permissions of group and others. Every
 * start corrects permissions that an earlier version or an operator left too open. {@link closeTree} does not follow
 * links or cross file systems, so only Trimast's own files are changed.
 */
import { chmodSync, type Dirent, lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import { makeDirectorySync } from './durable-file.ts';

const forOthers = 0o077;

/**
 * Creates the directory, or restricts an existing one to its owner. If `path` is a link, its target is restricted.
 *
 * @throws Error if it cannot be created or its mode cannot be changed
 */
export function closeFolder(path: string): void {
  makeDirectorySync(path);
  close(path, statSync(path));
}

/**
 * Restricts a file or a directory tree to its owner. Returns the failures as `PATH: REASON`. Missing paths are ignored.
 */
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
