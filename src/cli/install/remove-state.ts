/** Empties a host's state directory, except for backups and users' data. Pod mounts must already be removed. */

import { existsSync, lstatSync, readdirSync, rmdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { writeKept } from '../../lib/fs/state-file.ts';
import { holdsVolumes, readUsedDisks, usedDisksFile } from '../../storage/local/used-disks.ts';
import { removeTree } from '../host/remove-tree.ts';
import type { MachinePaths } from './machine-paths.ts';
import { findUserData } from './user-data.ts';

export interface RemoveStateOptions {
  readonly deleteData?: boolean | undefined;
  /** Further paths that stay. */
  readonly spared?: ReadonlySet<string> | undefined;
}

/** Returns the mount points that were left alone. */
export function removeState(
  paths: MachinePaths,
  { deleteData = false, ...options }: RemoveStateOptions = {},
): string[] {
  if (!existsSync(paths.stateDir)) return [];
  if (deleteData) for (const part of findUserData(paths).flatMap(({ parts }) => parts)) removeTree(part);
  removeIfEmpty(paths.backupsDir);
  const spared = new Set([paths.backupsDir, ...(options.spared ?? [])]);
  for (const { directory } of findUserData(paths)) {
    spared.add(directory);
    for (let above = directory; above.startsWith(`${paths.stateDir}/`); above = dirname(above))
      if (lstatSync(above).isSymbolicLink()) spared.add(above);
  }
  // Keeps the list of other disks that hold volumes, so that a later agent finds those volumes.
  const disks = readUsedDisks(paths.agentData).filter(
    (disk) => disk !== join(paths.agentData, 'disk') && holdsVolumes(disk),
  );
  if (disks.length > 0) {
    writeKept(usedDisksFile(paths.agentData), disks);
    spared.add(usedDisksFile(paths.agentData));
  }
  // Each subdirectory is removed separately, because it may be a separate file system, which is then emptied.
  const kept = readdirSync(paths.stateDir, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(paths.stateDir, name))
    .flatMap((directory) => (spared.has(directory) ? [] : removeTree(directory, undefined, spared)));
  if (!existsSync(paths.backupsDir)) kept.push(...removeTree(paths.stateDir, undefined, spared));
  return [...new Set(kept)];
}

/**
 * Removes the directory if it is empty. The backup directory may be empty, because it is created in advance for a
 * master that runs as its own user.
 */
function removeIfEmpty(directory: string): void {
  try {
    rmdirSync(directory);
  } catch {
    // The directory is missing, holds backups, or is a link or a mount point.
  }
}
