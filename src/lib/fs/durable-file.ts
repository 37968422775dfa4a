/**
 * File operations whose result must survive a power cut. When `replaceFile` or `replaceFileSync` returns, the content
 * is on disk, and so is the directory entry if the directory can be synced. A reader sees either the whole old content
 * or the whole new content, also after a power cut.
 */
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { mkdir, open, rename, rm } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { keepMasterAccess } from './master-account.ts';

export async function replaceFile(path: string, content: string | Uint8Array, mode = 0o600): Promise<void> {
  const temporary = temporaryPath(path);
  try {
    await using file = await open(temporary, 'wx', mode);
    await file.writeFile(content);
    keepMasterAccess(file.fd, path);
    await file.sync();
    await renameDurably(temporary, path);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
}

export function replaceFileSync(path: string, content: string | Uint8Array, mode = 0o600): void {
  const temporary = temporaryPath(path);
  const file = openSync(temporary, 'wx', mode);
  try {
    writeFileSync(file, content);
    keepMasterAccess(file, path);
    fsyncSync(file);
    renameDurablySync(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  } finally {
    closeSync(file);
  }
}

/** Renames a file and syncs the parent directories. The caller must first sync the content of `from`. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to);
  for (const directory of parentsOf(from, to)) await syncDirectory(directory);
}

/** Renames a file and syncs the parent directories. The caller must first sync the content of `from`. */
export function renameDurablySync(from: string, to: string): void {
  renameSync(from, to);
  for (const directory of parentsOf(from, to)) syncDirectorySync(directory);
}

/** Creates a directory and its missing parents, and syncs the new directory entries. */
export async function makeDirectory(path: string, mode = 0o700): Promise<void> {
  const first = await mkdir(resolve(path), { recursive: true, mode });
  for (const directory of changedDirectories(path, first)) await syncDirectory(directory);
}

/** Creates a directory and its missing parents, and syncs the new directory entries. */
export function makeDirectorySync(path: string, mode = 0o700): void {
  const first = mkdirSync(resolve(path), { recursive: true, mode });
  for (const directory of changedDirectories(path, first)) syncDirectorySync(directory);
}

/** Syncs a file's content, or a directory's entries. */
export async function syncPath(path: string): Promise<void> {
  await using file = await open(path, 'r');
  await file.sync();
}

/** Syncs a file's content, or a directory's entries. */
export function syncPathSync(path: string): void {
  const file = openSync(path, 'r');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}

/** Removes a file or a directory tree. A missing path is not an error. */
export function removeDurablySync(path: string): void {
  rmSync(path, { recursive: true, force: true });
  if (existsSync(dirname(path))) syncDirectorySync(dirname(path));
}

/** Like `syncPath`, but ignores the errors which mean that the directory cannot be synced at all. */
export async function syncDirectory(path: string): Promise<void> {
  await syncPath(path).catch(unlessUnsupported);
}

/** Like `syncPathSync`, but ignores the errors which mean that the directory cannot be synced at all. */
export function syncDirectorySync(path: string): void {
  try {
    syncPathSync(path);
  } catch (error) {
    unlessUnsupported(error);
  }
}

/**
 * Rethrows the error unless it means that the directory cannot be synced at all. Some shared file systems cannot sync a
 * directory, and a user cannot open a directory that is writable but not readable.
 */
function unlessUnsupported(error: unknown): void {
  if (!['EINVAL', 'ENOTSUP', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
}

/** Returns a random name next to `path`, because several threads and processes may write the same file at once. */
function temporaryPath(path: string): string {
  return `${path}.${randomBytes(6).toString('hex')}.tmp`;
}

function parentsOf(from: string, to: string): Set<string> {
  return new Set([dirname(to), dirname(from)]);
}

/** The directories that got a new entry when `mkdir` created `first` and everything from there to `path`. */
function changedDirectories(path: string, first: string | undefined): string[] {
  if (first === undefined) return [];
  const changed: string[] = [];
  for (let created = resolve(path); created.length >= first.length; created = dirname(created))
    changed.push(dirname(created));
  return changed;
}
