/** The table and the notes of `trimast volume backup list`. Pure. */
import type { StoredVolume } from '../../backup/volumes/catalog.ts';
import { isForeign } from '../../backup/volumes/restore-plan.ts';
import { renderTable } from '../render-table.ts';
import { sizeText } from '../volumes/rows.ts';

const maxNamedBackups = 10;

export function renderBackups(backups: readonly StoredVolume[], isWide: boolean): string {
  const header = ['ID', 'NAMESPACE', 'CLAIM', 'TAKEN', 'CAPACITY', 'CLAIM UID'];
  const rows = backups.map(({ id, namespace, name, takenMs, bytes, uid, record }) => {
    const usual = [id.slice(0, 8), namespace, name, new Date(takenMs).toISOString(), sizeText(bytes), uid.slice(0, 8)];
    if (!isWide) return usual;
    if (!record) return [...usual, '-', 'unverified', '-'];
    return [...usual, sizeText(record.dataBytes), record.consistency, record.cluster || '-'];
  });
  return renderTable([isWide ? [...header, 'DATA', 'CONSISTENCY', 'CLUSTER'] : header, ...rows]);
}

/**
 * Returns notes that name the unverified backups, those taken live, and those from another cluster or a later epoch.
 * `backups` is oldest first, and `cluster` is this cluster's identity.
 */
export function listNotes(backups: readonly StoredVolume[], cluster: string | undefined): string[] {
  const note = (what: string, applies: (backup: StoredVolume) => boolean) => {
    const ids = backups.filter(applies).map(({ id }) => id.slice(0, 8));
    const more = ids.length > maxNamedBackups ? ` and ${ids.length - maxNamedBackups} older ones (see -o wide)` : '';
    return ids.length === 0 ? [] : [`Note: ${what}: ${ids.slice(-maxNamedBackups).join(', ')}${more}`];
  };
  return [
    ...note('these backups are unverified, and may lack files', ({ record }) => !record),
    ...note(
      'these backups were taken live, file by file while pods could write',
      ({ record }) => record?.consistency === 'live',
    ),
    ...note('these backups were written by another cluster, or before the cluster state was restored', (backup) =>
      isForeign(backup, cluster),
    ),
  ];
}
