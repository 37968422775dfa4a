/** Reads and edits the stored settings in the state of a stopped cluster. */
import { encodeCommand } from '../../store/command-codec.ts';
import { decodeRecord, encodeRecord, settingsKey } from '../settings/record.ts';
import type { SettingValues } from '../settings/types.ts';
import type { OfflineState } from './state-folder.ts';

export function storedSettingsOf({ machine }: Pick<OfflineState, 'machine'>): SettingValues {
  return decodeRecord(machine.state.get(settingsKey)).values;
}

/** Removes stored settings, so that the masters' configuration files apply again for these keys. */
export function unsetStoredSettings({ machine, index, term }: OfflineState, keys: readonly string[]): void {
  if (keys.length === 0) return;
  const record = decodeRecord(machine.state.get(settingsKey));
  const values = Object.fromEntries(Object.entries(record.values).filter(([key]) => !keys.includes(key)));
  const put = { type: 'put' as const, key: settingsKey, value: encodeRecord({ ...record, values }) };
  machine.apply({
    index,
    term,
    command: encodeCommand({ type: 'transaction', transaction: { compare: [], success: [put] } }),
  });
  machine.applied(index);
}
