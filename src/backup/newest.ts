import { BackupError } from './backup-error.ts';
import { parseBackupName } from './format.ts';
import type { StoredBackup } from './target.ts';

/**
 * Returns the names of one cluster's backups, newest first. They are ordered by revision, because clocks can go
 * backwards. Without `clusterId`, all backups must belong to one cluster. Pure.
 *
 * @throws BackupError invalid when there are backups, but no cluster can be chosen
 */
export function newestFirst(stored: readonly StoredBackup[], place: string, clusterId?: string): string[] {
  const all = stored.flatMap(({ name }) => parseBackupName(name) ?? []);
  const ids = [...new Set(all.map((backup) => backup.clusterId))];
  if (clusterId === undefined && ids.length > 1)
    throw new BackupError(
      'invalid',
      `${place} has backups of several clusters (${ids.join(', ')}): pass one cluster's keys with --keys, or specify a single backup`,
    );
  if (clusterId !== undefined && ids.length > 0 && !ids.includes(clusterId))
    throw new BackupError(
      'invalid',
      `${place} has no backup of cluster ${clusterId}, only backups of ${ids.join(', ')}`,
    );
  return all
    .filter((backup) => clusterId === undefined || backup.clusterId === clusterId)
    .sort((a, b) => b.revision - a.revision || b.takenAt.localeCompare(a.takenAt))
    .map(({ name }) => name);
}
