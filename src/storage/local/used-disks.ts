/** `used-disks.json` in the driver's state directory: a list of all directories that it has used as disks. */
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

/** Whether a directory holds a volume or a snapshot. Returns true if the directory cannot be read. */
export function holdsVolumes(disk: string): boolean {
  try {
    return ['volumes', 'snapshots'].some(
      (kind) => existsSync(join(disk, kind)) && readdirSync(join(disk, kind)).length > 0,
    );
  } catch {
    return true;
  }
}
