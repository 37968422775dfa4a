/** The backup schedule of a cluster that `init` creates or restores. */
import { isAbsolute, join } from 'node:path';
import { BackupError, openTarget } from '../../backup/index.ts';
import type { S3Settings } from '../../backup/s3/credentials.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import type { BackupConfig, MasterConfig } from '../../server/config.ts';
import { CliError } from '../cli-error.ts';
import {
  applyScheduleOptions,
  asksForSchedule,
  defaultBackup,
  isBucket,
  type ScheduleOptions,
  storedS3Options,
} from '../recovery/backup-schedule.ts';
import { contentIn, type KeysFile } from '../recovery/keys-file.ts';
import { s3Access } from '../recovery/s3-access.ts';
import type { MachinePaths } from './machine-paths.ts';

export interface MachineBackup {
  readonly config: BackupConfig | undefined;
  /**
   * A message for the user, set if backups go to the default directory because the restored schedule's bucket has no
   * credentials.
   */
  readonly note?: string;
  /** Writes the S3 credentials and CA file, if the plan has new ones. */
  writeFiles(): void;
}

export interface BackupRequest extends ScheduleOptions {
  readonly fromBackup?: string | undefined;
}

/**
 * Plans the schedule without changing anything. `keys` are those of the cluster being restored. @throws CliError,
 * BackupError
 */
export async function planMachineBackup(
  paths: MachinePaths,
  options: BackupRequest,
  keys?: KeysFile,
): Promise<MachineBackup> {
  const plain = (config: BackupConfig | undefined) => ({ config, writeFiles: () => undefined });
  const old = (keys?.config as Partial<MasterConfig> | undefined)?.backup;
  if (keys && !old && !asksForSchedule(options)) return plain(undefined);
  // A relative path in the restored schedule referred to a local cluster's directory, so the default directory is used
  // instead.
  const kept = old && (isBucket(old.to) || isAbsolute(old.to) ? old : { ...old, to: paths.backupsDir });
  const config = applyScheduleOptions(kept ?? defaultBackup(paths.backupsDir, options, Date.now()), options);
  if (!config) return plain(undefined);
  const { s3, ...schedule } = config;
  if (!isBucket(config.to)) return plain(schedule);
  const isNew = options.backupTo !== undefined;
  // If the backup is read from another bucket, the schedule keeps its saved credentials: the given ones are for that
  // other bucket.
  const readsElsewhere =
    isBucket(options.fromBackup ?? '') && !options.fromBackup!.startsWith(config.to.replace(/\/+$/, ''));
  if (!isNew && readsElsewhere && keys && contentIn(keys, s3?.credentialsFile) !== undefined) return plain(config);
  let settings: S3Settings;
  try {
    settings = s3Access(storedS3Options(options), keys);
  } catch (error) {
    if (isNew || !(error instanceof BackupError)) throw error;
    const note = `backups go to ${paths.backupsDir} instead of ${config.to}, for which there are no credentials`;
    return { ...plain({ ...schedule, to: paths.backupsDir }), note };
  }
  // Checks only a bucket from --backup-to. A restored schedule's bucket may be down, which must not block the restore.
  if (isNew) await checkBucket(config.to, settings);
  return withCredentials(paths, schedule, settings);
}

/**
 * Reports a backup directory that the master cannot use: systemd gives it a private /tmp, and makes system directories
 * read-only.
 */
export function serviceDirectoryProblem(paths: MachinePaths, backup: BackupConfig | undefined): string | undefined {
  const to = `${backup?.to}/`;
  const [, directory] = /^(\/(?:tmp|var\/tmp|usr|boot|efi|etc))\//.exec(to) ?? [];
  if (directory === undefined || to.startsWith(`${paths.configDir}/`)) return undefined;
  return `the master's systemd service cannot store backups under ${directory}: choose another location with --backup-to`;
}

async function checkBucket(to: string, settings: S3Settings): Promise<void> {
  try {
    await openTarget(to, settings).list();
  } catch (cause) {
    throw new CliError(`--backup-to ${to} cannot be used`, { cause });
  }
}

/**
 * Stores the S3 credentials in the configuration directory, because a service does not inherit this environment, and
 * joining masters copy only files in that directory.
 */
function withCredentials(paths: MachinePaths, schedule: BackupConfig, settings: S3Settings): MachineBackup {
  const { endpoint, region, credentials, extraCa } = settings;
  const credentialsFile = join(paths.configDir, 's3-credentials');
  const caFile = join(paths.configDir, 's3-ca.crt');
  const lines = [
    `AWS_ACCESS_KEY_ID=${credentials.accessKeyId}`,
    `AWS_SECRET_ACCESS_KEY=${credentials.secretAccessKey}`,
    ...(credentials.sessionToken ? [`AWS_SESSION_TOKEN=${credentials.sessionToken}`] : []),
  ];
  return {
    config: { ...schedule, s3: { endpoint, region, credentialsFile, ...(extraCa && { caFile }) } },
    writeFiles() {
      writeAtomically(credentialsFile, `${lines.join('\n')}\n`, 0o600);
      if (extraCa) writeAtomically(caFile, extraCa.toString('utf8'), 0o644);
    },
  };
}
