/**
 * Detects empty key and configuration files. Earlier versions did not sync them, so a power cut soon after a write
 * could leave them empty.
 */
import { statSync } from 'node:fs';

/**
 * Ignores missing files, which the code that reads them reports.
 *
 * @throws Error that names every empty file
 */
export function refuseEmptyFiles(files: readonly (string | undefined)[]): void {
  const empty = [...new Set(files)].filter((file) => file !== undefined && isEmptyFile(file));
  if (empty.length === 0) return;
  throw new Error(
    `${empty.join(', ')} ${empty.length === 1 ? 'is' : 'are'} empty, possibly because of a power cut soon after setup. ` +
      'Restore from a backup. Keys that all masters share can also be copied from another master or from the file written by "trimast backup keys". ' +
      'Without a copy, reset this host and join it again, or create the cluster again if it has no other master',
  );
}

function isEmptyFile(path: string): boolean {
  try {
    const stats = statSync(path);
    // Only regular files count, because a pipe also reports size 0.
    return stats.isFile() && stats.size === 0;
  } catch {
    // The code that reads the file reports why it is inaccessible.
    return false;
  }
}
