/** The backup schedule of a new cluster, from the options of `init` or `up`. Pure. */
import { resolve } from 'node:path';
import { defaultBackupSchedule } from '../../backup/default-schedule.ts';
import { parseSchedule, type S3Options } from '../../backup/index.ts';
import type { BackupConfig } from '../../server/config.ts';
import { CliError } from '../cli-error.ts';

const minFreeBytes = 2 ** 30;
/**
 * Delays the first backup of the default schedule, so that a short-lived cluster leaves none and the first is not of an
 * empty cluster.
 */
const firstDelayMs = 3_600_000;

export interface ScheduleOptions {
  /** False with `--no-backup`. */
  readonly backup?: boolean | undefined;
  readonly backupSchedule?: string | undefined;
  readonly backupTo?: string | undefined;
  readonly backupKeep?: number | undefined;
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly s3Credentials?: string | undefined;
}

export const isBucket = (place: string): boolean => place.startsWith('s3://');

export function asksForSchedule({ backupSchedule, backupTo, backupKeep }: ScheduleOptions): boolean {
  return [backupSchedule, backupTo, backupKeep].some((value) => value !== undefined);
}

export function defaultBackup(directory: string, options: ScheduleOptions, nowMs: number): BackupConfig {
  const notBefore = asksForSchedule(options) ? undefined : new Date(nowMs + firstDelayMs).toISOString();
  return {
    schedule: defaultBackupSchedule,
    to: directory,
    keepManual: true,
    minFreeBytes,
    ...(notBefore && { notBefore }),
  };
}

/**
 * Returns `base` with the `--backup-*` options applied, or undefined for `--no-backup`.
 * @throws CliError for options that are invalid or contradict each other
 */
export function applyScheduleOptions(base: BackupConfig, options: ScheduleOptions): BackupConfig | undefined {
  const usageError = (message: string) => new CliError(message, { exitCode: 2 });
  if (options.backup === false) {
    if (asksForSchedule(options)) throw usageError('--no-backup cannot be combined with other --backup-* options');
    return undefined;
  }
  const { backupSchedule: schedule = base.schedule, backupTo: to = base.to, backupKeep: keep = base.keep } = options;
  if (keep === 0) throw usageError('--backup-keep must be at least 1; --no-backup turns backups off');
  if (to === '' || (!isBucket(to) && /^[a-z0-9]+:\//i.test(to)))
    throw usageError(`--backup-to "${to}": expected a directory or s3://bucket/prefix`);
  try {
    parseSchedule(schedule);
  } catch (error) {
    throw usageError((error as Error).message);
  }
  return { ...base, schedule, to: isBucket(to) ? to : resolve(to), ...(keep !== undefined && { keep }) };
}

/** Returns the S3 options in the form that a configuration stores. */
export function storedS3Options({ s3Endpoint, s3Region, s3Credentials }: ScheduleOptions): S3Options {
  return {
    ...(s3Endpoint !== undefined && { endpoint: s3Endpoint }),
    ...(s3Region !== undefined && { region: s3Region }),
    ...(s3Credentials !== undefined && { credentialsFile: resolve(s3Credentials) }),
  };
}

/** Returns advice on what to keep off the host. `command` is how the user invokes Trimast for this cluster. */
export function backupAdvice(backup: BackupConfig | undefined, command = 'trimast'): string {
  const keys = `  ${command} backup keys FILE    # no backup can be restored without it; keep it as you keep passwords`;
  if (!backup)
    return `No backups are scheduled. Keep those of "${command} backup create" off this host, and also:\n${keys}`;
  const copies = isBucket(backup.to) ? '' : 'copies of them and ';
  return [
    `The leader backs up the cluster state to ${backup.to} (schedule: ${backup.schedule}), without volume data.`,
    `Keep ${copies}the keys file off this host:`,
    keys,
  ].join('\n');
}
