/** The settings in the replicated state, as JSON below a prefix that API clients cannot write. */
import type { KeyValue } from '../../store/types.ts';
import type { SettingsRecord } from './types.ts';

export const settingsKey = '/registry/trimast/settings';
/** The data key in the Secret that holds the S3 credentials. */
export const credentialsField = 'credentials';

export function decodeRecord(item: Pick<KeyValue, 'value'> | undefined): SettingsRecord {
  if (!item) return { values: {}, retiredNames: [] };
  return JSON.parse(Buffer.from(item.value).toString('utf8')) as SettingsRecord;
}

export function encodeRecord(record: SettingsRecord): Uint8Array {
  return Buffer.from(JSON.stringify(record));
}
