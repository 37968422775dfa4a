/** The backup options that `init` and `up` share. */
import type { Command } from 'commander';
import { defaultBackupSchedule } from '../../backup/default-schedule.ts';
import { wholeNumber } from '../declarations/shared.ts';

export function addBackupOptions(command: Command, defaultPlace: string): Command {
  return command
    .option('--backup-to <place>', `directory or s3://bucket/prefix for state backups (default: ${defaultPlace})`)
    .option(
      '--backup-schedule <when>',
      `interval or UTC cron schedule of a new cluster's state backups (default ${defaultBackupSchedule})`,
    )
    .option('--backup-keep <n>', 'number of scheduled backups to keep (default 7)', wholeNumber)
    .option('--no-backup', 'do not schedule backups in a new or restored cluster')
    .option('--s3-endpoint <url>', 'URL of S3-compatible storage (default: $AWS_ENDPOINT_URL, else Amazon S3)')
    .option('--s3-region <name>', 'S3 region (default: $AWS_REGION, else us-east-1)')
    .option(
      '--s3-credentials <file>',
      'AWS credentials file, or a file of AWS_ACCESS_KEY_ID=... lines (default: the environment)',
    );
}
