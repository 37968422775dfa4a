import { type NamedBackup, parseBackupName } from './format.ts';
import type { StoredBackup } from './target.ts';

/**
 * Returns the names of this cluster's backups beyond the newest `keep`, oldest first. Age is judged by the time in the
 * name. Other files are ignored. Pure.
 */
export function surplusBackups(
  stored: readonly (StoredBackup | NamedBackup)[],
  clusterId: string,
  keep: number,
): string[] {
  const own = stored
    .map(({ name }) => parseBackupName(name))
    .filter((backup) => backup !== undefined && backup.clusterId === clusterId)
    .map((backup) => backup!);
  own.sort((a, b) => a.takenAt.localeCompare(b.takenAt) || a.revision - b.revision);
  return own.slice(0, Math.max(0, own.length - keep)).map(({ name }) => name);
}
