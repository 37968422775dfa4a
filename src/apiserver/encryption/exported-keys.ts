/**
 * Which wrapping keys `trimast backup keys` last exported, as stored in the replicated state (JSON):
 *
 *   { "format": 1, "exportedAt": "TIME", "keyIds": ["WRAPPING KEY'S ID"] }
 *
 * The IDs reveal nothing about the keys. Pure.
 */
import type { DataKeysRecord } from './data-keys.ts';

export const exportedKeysKey = '/registry/trimast/encryption/exported-keys';
export const maxExportedKeys = 256;

export interface ExportedKeys {
  readonly format: 1;
  readonly exportedAt: string;
  readonly keyIds: readonly string[];
}

export function encodeExportedKeys(keyIds: readonly string[], nowMs: number): Uint8Array {
  const record: ExportedKeys = { format: 1, exportedAt: new Date(nowMs).toISOString(), keyIds };
  return Buffer.from(JSON.stringify(record));
}

/** Returns undefined for a newer format. */
export function decodeExportedKeys(value: Uint8Array): ExportedKeys | undefined {
  const record = JSON.parse(Buffer.from(value).toString('utf8')) as ExportedKeys;
  return record.format === 1 ? record : undefined;
}

const advice = 'Run "trimast backup keys FILE" on a master, and keep the old keys file for older backups';

/**
 * Returns a warning if the keys file that the user exported could not decrypt a backup in a restore, or if a needed
 * export is not recorded. `lastBackupAt` is the time of the newest scheduled backup.
 */
export function exportWarning(
  record: DataKeysRecord,
  exported: ExportedKeys | undefined,
  lastBackupAt?: string,
): string | undefined {
  if (!exported && record.tracksExports && lastBackupAt !== undefined)
    return (
      'no export of the keys is recorded (a restored state does not record exports made after its backup), and the ' +
      'Secrets in state backups cannot be read without the keys. Unless you have a current keys file, ' +
      'run "trimast backup keys FILE" on a master, and store the file outside the cluster'
    );
  // Earlier versions did not record exports, so a missing record does not prove that the user has no keys file.
  if (!exported)
    return record.retired?.length
      ? `the encryption key was changed, so a keys file exported before the change cannot decrypt new state backups. ${advice}`
      : undefined;
  const { keyIds, exportedAt } = exported;
  const file = `the keys file exported at ${exportedAt}`;
  if (!record.keys.every(({ sealed }) => keyIds.some((id) => id in sealed)))
    return `${file} cannot decrypt new state backups. ${advice}`;
  if (lastBackupAt === undefined) return undefined;
  const wasInUse = (id: string) =>
    id in record.files && !(Date.parse(record.firstUsedAt?.[id] ?? '') > Date.parse(lastBackupAt));
  if (keyIds.some(wasInUse)) return undefined;
  return (
    `${file} cannot decrypt the newest scheduled state backup, taken at ${lastBackupAt}. ` +
    'Keep the previous keys file, and run "trimast backup create"'
  );
}
