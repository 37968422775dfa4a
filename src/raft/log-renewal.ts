/**
 * Moves the log into a new database to erase deleted entries, which otherwise stay readable in RocksDB's files until it
 * compacts them. The writer thread writes the remaining log to a sibling directory, which then replaces the old one:
 *
 * ```
 * log         the log
 * log.next    the new log, while it is written
 * log.old     the previous log, while it is removed
 * ```
 *
 * `log.old` without `log` means a crash between the two renames. `log.next` is complete in that case.
 */
import { existsSync, renameSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { syncFolder } from './snapshot-file.ts';

export function nextFolder(dir: string): string {
  return `${dir}.next`;
}

const oldFolder = (dir: string) => `${dir}.old`;

/** Completes a renewal that crashed between its two renames. Must be called before looking for a log. */
export function finishRenewal(dir: string): void {
  if (!existsSync(dir) && existsSync(oldFolder(dir)) && existsSync(nextFolder(dir))) renameSync(nextFolder(dir), dir);
}

/** Removes the leftovers of a renewal. The caller must have the log open, which rules out a concurrent renewal. */
export async function removeRemains(dir: string): Promise<void> {
  for (const folder of [nextFolder(dir), oldFolder(dir)]) await rm(folder, { recursive: true, force: true });
}

/**
 * Replaces the log directory with `log.next`. Both databases must be closed, and the new one must be complete. The
 * caller removes `log.old`.
 */
export async function takeNext(dir: string): Promise<void> {
  renameSync(dir, oldFolder(dir));
  renameSync(nextFolder(dir), dir);
  await syncFolder(dirname(dir));
}
