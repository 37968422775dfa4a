/** The backup file format, targets and schedules. This module does not interpret a backup's content. */
export { BackupError } from './backup-error.ts';
export { type OpenBackup, openBackup, verifyBackup } from './decode.ts';
export { encodeBackup } from './encode.ts';
export {
  backupName,
  type Compression,
  type Manifest,
  type NamedBackup,
  parseBackupName,
  type Trailer,
} from './format.ts';
export { newestFirst } from './newest.ts';
export { openBackupSource, openTarget, type S3Access } from './open-target.ts';
export { surplusBackups } from './retention.ts';
export type { S3Options } from './s3/credentials.ts';
export { firstDueMs, nextDueMs, parseSchedule, type Schedule } from './schedule.ts';
export type { BackupTarget, StoredBackup } from './target.ts';
