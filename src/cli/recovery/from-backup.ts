/** The state, keys and settings that `trimast init --from-backup FILE` takes from a backup for the first master. */
import { dirname } from 'node:path';
import { givesKeys } from '../../backup/s3/merge-settings.ts';
import { HttpClient } from '../../client/http-client.ts';
import type { ClusterAccess } from '../../client/kubeconfig.ts';
import type { MasterConfig } from '../../server/config.ts';
import { loadMasterConfig } from '../../server/load-config.ts';
import { beginAlone } from '../../server/offline/begin-alone.ts';
import { storedSettingsOf, unsetStoredSettings } from '../../server/offline/edit-settings.ts';
import { laterEpoch } from '../../server/offline/later-than-all.ts';
import { serviceCidrOf } from '../../server/offline/state-facts.ts';
import { CliError } from '../cli-error.ts';
import { type PlaceOptions, s3Options } from '../commands/backup.ts';
import type { MachinePaths } from '../install/machine-paths.ts';
import type { Progress } from '../progress.ts';
import { adoptKeys, requireKeys } from './adopt-keys.ts';
import { isBucket, type ScheduleOptions } from './backup-schedule.ts';
import { type FoundBackup, findBackup } from './find-backup.ts';
import { contentIn, type KeysFile, placeKeys, readKeys, readKeysFile, refuseOtherKeys } from './keys-file.ts';
import { planRestoredSettings, sharedBucketWarning } from './restored-settings.ts';
import { adaptVolumeBackups } from './restored-volume-backups.ts';
import { s3Access } from './s3-access.ts';

/** What `resumeFromBackup` needs to know about the backup. It is stored as JSON, and holds no secrets. */
export interface BackupOrigin {
  readonly file: string;
  /** Where the original cluster scheduled its state backups, if that is known. */
  readonly scheduledTo?: string | undefined;
}

export type PlacedBackup = Pick<FromBackup, 'adaptVolumeBackups'>;

export interface FromBackup {
  readonly origin?: BackupOrigin | undefined;
  readonly keys?: KeysFile | undefined;
  /** The old cluster's ID if its keys are available. Otherwise undefined, and the cluster gets a new ID. */
  readonly clusterId: string | undefined;
  /** The old Service range, which must be kept because the state holds Service addresses. */
  readonly serviceCidr: string | undefined;
  /** The old masters' shared configuration, with relative paths. Empty without their keys. */
  readonly config: Partial<MasterConfig>;
  /** Writes the old keys where new ones would be generated. @throws CliError if different keys exist there */
  placeKeys(folder: string): void;
  /**
   * Seeds the master's data. Call it after the configuration is written and before the master starts. Returns the new
   * epoch.
   */
  begin(paths: MachinePaths, progress: Progress): Promise<number>;
  /** Applies the options to the volume backups once the master serves, and returns lines for the user. */
  adaptVolumeBackups?(access: ClusterAccess): Promise<string[]>;
}

export interface SourceOptions extends PlaceOptions {
  /** A file from `trimast backup keys`. */
  readonly keys?: string | undefined;
}

/**
 * Finds the backup that `place` names or contains, and the keys that are given or stored next to it. `clusterId` and
 * `epoch` describe an existing cluster, which already has its keys, so none are looked for next to the backup.
 *
 * @throws CliError, BackupError
 */
export async function findBackupAndKeys(
  place: string,
  options: SourceOptions,
  progress: Progress,
  clusterId?: string,
  epoch?: number,
): Promise<FoundBackup & { readonly keys: KeysFile | undefined }> {
  const given = options.keys === undefined ? undefined : await readKeysFile(options.keys, s3Options(options));
  const s3 = isBucket(place) ? s3Access(s3Options(options), given) : {};
  const found = await findBackup(place, { s3, clusterId: given?.clusterId ?? clusterId, epoch }, progress);
  if (given && given.clusterId !== found.manifest.clusterId)
    throw new CliError(
      `${options.keys} has the keys of cluster ${given.clusterId}, but the backup belongs to cluster ${found.manifest.clusterId}`,
    );
  return { ...found, keys: given ?? (clusterId === undefined ? await readKeys(found.file, s3) : undefined) };
}

/**
 * Reads the whole backup first, so that a damaged one changes nothing. `key` is a file with the key for its Secrets.
 * @throws CliError when that key cannot be found
 */
export async function readFromBackup(
  place: string,
  key: string | undefined,
  progress: Progress,
  options: SourceOptions & ScheduleOptions = {},
): Promise<FromBackup> {
  const { file, manifest, state, keys } = await findBackupAndKeys(place, options, progress);
  requireKeys(state, keys ? keysForSecrets(keys) : [], file, key);
  progress.done(
    keys
      ? 'read its keys: settings, certificates, kubeconfigs and tokens of the old cluster stay good'
      : 'no keys file (--keys): the cluster gets new keys and default settings, and rejects old workers and kubeconfigs',
  );
  const stored = storedSettingsOf(state);
  const settings = planRestoredSettings(stored, keys?.config, options);
  const warning = keys && sharedBucketWarning(stored, keys.config, options);
  if (warning !== undefined) progress.line(warning);
  const origin = {
    file,
    scheduledTo: (stored['backup.to'] as string | null | undefined) ?? settings.config.backup?.to,
  };
  return {
    keys,
    clusterId: keys?.clusterId,
    serviceCidr: serviceCidrOf(state),
    config: settings.config,
    placeKeys(folder) {
      if (!keys) return;
      refuseOtherKeys(folder, keys);
      placeKeys(folder, keys);
    },
    async begin(paths, steps) {
      const config = loadMasterConfig(paths.masterConfig);
      const epoch = config.clusterId === manifest.clusterId ? laterEpoch(Date.now(), manifest.epoch) : 1;
      adoptKeys(state, config, file, key, steps);
      unsetStoredSettings(state, settings.unset);
      const { revision } = await beginAlone({ configFile: paths.masterConfig, config, state, epoch });
      steps.done(`${config.name} begins with the backup's state, at revision ${revision}`);
      return epoch;
    },
    origin,
    adaptVolumeBackups: (access) => applyOptions(access, origin, keys, options),
  };
}

/** Returns the remaining step of a restore whose state is in place. It does not read the backup. @throws CliError */
export async function resumeFromBackup(
  origin: BackupOrigin,
  options: SourceOptions & ScheduleOptions,
): Promise<PlacedBackup> {
  const keys = options.keys === undefined ? undefined : await readKeysFile(options.keys, s3Options(options));
  return { adaptVolumeBackups: (access) => applyOptions(access, origin, keys, options) };
}

async function applyOptions(
  access: ClusterAccess,
  { file, scheduledTo }: BackupOrigin,
  keys: KeysFile | undefined,
  options: SourceOptions & ScheduleOptions,
): Promise<string[]> {
  const client = new HttpClient(access);
  try {
    const given = s3Options(options);
    // If --backup-to is given and the backup is not read from a bucket, the given S3 keys belong to the new
    // destination, not to the volume backups.
    const hasKeys = givesKeys(given) && (isBucket(file) || options.backupTo === undefined);
    const s3 = isBucket(file) || hasKeys ? s3Access(given, options.keys === undefined ? undefined : keys) : undefined;
    return await adaptVolumeBackups(client, {
      bucket: s3 && isBucket(file) ? { to: dirname(file), s3 } : undefined,
      credentials: hasKeys ? s3?.credentials : undefined,
      scheduledTo,
      isOff: options.backup === false,
    });
  } catch (error) {
    const why = (error as Error).message;
    return [`Warning: the backup and S3 options could not be applied to volume backups, which stay read-only: ${why}`];
  } finally {
    client.close();
  }
}

/**
 * Returns the contents of the key files that may wrap the data keys for Secrets: the service account key and the
 * encryption key.
 */
function keysForSecrets(keys: KeysFile): string[] {
  const { serviceAccountKeyFile, apiServer } = keys.config as Partial<MasterConfig>;
  return [serviceAccountKeyFile, apiServer?.encryption?.keyFile].flatMap((path) => contentIn(keys, path) ?? []);
}
