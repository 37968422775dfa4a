/** Decides how `trimast init --from-backup` handles the settings stored in a backup. Pure. */
import type { MasterConfig } from '../../server/config.ts';
import type { SettingValues } from '../../server/settings/types.ts';
import { asksForSchedule, isBucket, type ScheduleOptions } from './backup-schedule.ts';

export interface RestoredSettings {
  /** The old masters' configuration, with the stored settings that `init` must check or put into certificates. */
  readonly config: Partial<MasterConfig>;
  /**
   * The settings to remove from the state, because they would override what `init` writes to master.json, or belong to
   * a different cluster.
   */
  readonly unset: readonly string[];
}

/**
 * `old` is undefined without the old cluster's keys. All stored settings are then removed, because a different cluster
 * must not write to the old one's backup destination.
 */
export function planRestoredSettings(
  stored: SettingValues,
  old: Partial<MasterConfig> | undefined,
  options: ScheduleOptions,
): RestoredSettings {
  if (!old) return { config: {}, unset: Object.keys(stored) };
  const { apiNames = old.apiNames, 'network.virtualAddress': virtualAddress = old.network?.virtualAddress } = stored;
  const { virtualAddress: _, ...network } = old.network ?? {};
  const asked = {
    'backup.schedule': options.backupSchedule !== undefined,
    'backup.keep': options.backupKeep !== undefined,
    'backup.to': options.backupTo !== undefined,
  };
  const isOverridden = (key: string) =>
    key === 'apiNames' ||
    key === 'network.virtualAddress' ||
    (key.startsWith('backup.') && options.backup === false) ||
    (key === 'backup.schedule' && stored[key] === null && asksForSchedule(options)) ||
    (asked[(key.startsWith('backup.s3.') ? 'backup.to' : key) as keyof typeof asked] ?? false);
  return {
    config: {
      ...old,
      ...(apiNames !== undefined && { apiNames }),
      network: { ...network, ...(typeof virtualAddress === 'string' && { virtualAddress }) },
    } as Partial<MasterConfig>,
    unset: Object.keys(stored).filter(isOverridden),
  };
}

/** Warns if a restored cluster would write its backups to the original's bucket. */
export function sharedBucketWarning(
  stored: SettingValues,
  old: Partial<MasterConfig> | undefined,
  options: ScheduleOptions,
): string | undefined {
  const original = (stored['backup.to'] as string | null | undefined) ?? old?.backup?.to;
  const isOff = options.backup === false || (stored['backup.schedule'] === null && !asksForSchedule(options));
  if (isOff || original === undefined || !isBucket(original)) return undefined;
  if ((options.backupTo ?? original).replace(/\/+$/, '') !== original.replace(/\/+$/, '')) return undefined;
  return (
    `  Warning: this cluster will write state backups to ${original}, as the original does. A later restore ` +
    "could mistake them for the original's. If this is a rehearsal, run " +
    '"trimast config set backup.schedule=" as soon as this cluster is up, and delete any backups that it has written.'
  );
}
