/** The path of the file that lists the directories that the driver has used as disks. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { readKept } from '../../lib/fs/state-file.ts';

export function usedDisksFile(stateFolder: string): string {
  return join(stateFolder, 'used-disks.json');
}

export function readUsedDisks(stateFolder: string): string[] {
  const kept = readKept(usedDisksFile(stateFolder));
  return Array.isArray(kept) ? kept.filter((entry) => typeof entry === 'string') : [];
}

/**
 * Whether a directory holds a volume or a snapshot. Also returns true if its `volumes` or `snapshots` directory exists
 * but cannot be listed.
 */
export function holdsVolumes(disk: string): boolean {
  try {
    return ['volumes', 'snapshots'].some(
      (kind) => existsSync(join(disk, kind)) && readdirSync(join(disk, kind)).length > 0,
    );
  } catch {
    return true;
  }
}
