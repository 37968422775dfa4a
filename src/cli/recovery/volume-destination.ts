/** The S3 settings that `trimast volume backup enable` saves, and that `--from` reads with. */
import { BackupError } from '../../backup/index.ts';
import type { S3Options, S3Settings } from '../../backup/s3/credentials.ts';
import { isSameBucket, mergeS3Settings } from '../../backup/s3/merge-settings.ts';
import { stateBucketOf } from '../../server/backup-destination/follow-state.ts';
import type { Bucket } from '../../server/backup-destination/volume-access.ts';
import type { BackupConfig } from '../../server/config.ts';

/**
 * Returns the bucket of the state backups. Undefined if they do not go to a bucket, or if its settings are incomplete
 * here: a local cluster's masters may have got credentials from an environment that this shell lacks.
 */
export function knownStateBucket(scheduled: BackupConfig | undefined): Bucket | undefined {
  try {
    return stateBucketOf(scheduled);
  } catch (error) {
    if (error instanceof BackupError) return undefined;
    throw error;
  }
}

/**
 * Fields that are not given come from the environment or from the first of `known` that is in the same bucket. The
 * endpoint and region of the `saved` place change only by an option, because the environment of a shell may be meant
 * for other storage.
 *
 * @throws BackupError invalid
 */
export function volumeAccessFor(
  to: string,
  given: S3Options,
  saved: Bucket | undefined,
  known: readonly (Bucket | undefined)[],
  env: NodeJS.ProcessEnv = process.env,
): S3Settings {
  const fixed = saved?.to === to ? saved.s3 : undefined;
  const options = { ...given, endpoint: given.endpoint ?? fixed?.endpoint, region: given.region ?? fixed?.region };
  const s3 = mergeS3Settings(options, known.find((one) => isSameBucket(one?.to, to))?.s3, env);
  // If no CA is given, uses that of a known bucket on the same server.
  return { ...s3, extraCa: s3.extraCa ?? known.find((one) => one?.s3.endpoint === s3.endpoint)?.s3.extraCa };
}
