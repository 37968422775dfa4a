/**
 * Merges the S3 settings that a user passes with those stored in the cluster, field by field: endpoint, region, CA and
 * keys. An omitted field keeps its value, so new keys never reset the endpoint to Amazon's or drop a private CA.
 */
import { resolveS3Settings, type S3Options, type S3Settings, statedS3Options } from './credentials.ts';

export const bucketOf = (place: string | undefined): string | undefined => /^s3:\/\/([^/]+)/.exec(place ?? '')?.[1];

export function isSameBucket(one: string | undefined, other: string | undefined): boolean {
  return bucketOf(one) !== undefined && bucketOf(one) === bucketOf(other);
}

export function givesKeys({ credentialsFile }: S3Options, env: NodeJS.ProcessEnv = process.env): boolean {
  return Boolean(credentialsFile ?? (env.AWS_ACCESS_KEY_ID || env.AWS_SHARED_CREDENTIALS_FILE));
}

/**
 * Options take precedence over the credentials file and the environment, which take precedence over `known`. A CA from
 * the environment is added to the known CA instead of replacing it.
 *
 * @throws BackupError invalid
 */
export function mergeS3Settings(
  given: S3Options,
  known: S3Settings | undefined,
  env: NodeJS.ProcessEnv = process.env,
): S3Settings {
  if (!known) return resolveS3Settings(given, env);
  const { endpoint = known.endpoint, region = known.region, caFile } = statedS3Options(given, env);
  const keys = {
    AWS_ACCESS_KEY_ID: known.credentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: known.credentials.secretAccessKey,
    AWS_SESSION_TOKEN: known.credentials.sessionToken,
  };
  const settings = resolveS3Settings({ ...given, endpoint, region, caFile }, givesKeys(given, env) ? env : keys);
  const replacesCa = namedCaFile(given) !== undefined;
  return { ...settings, extraCa: replacesCa ? settings.extraCa : joined(known.extraCa, settings.extraCa) };
}

/**
 * Returns the CA file given by an option or the credentials file. The environment is ignored, because a shell's
 * `AWS_CA_BUNDLE` is often meant for a proxy and must not replace the cluster's stored CA.
 */
export function namedCaFile({ caFile, credentialsFile }: S3Options): string | undefined {
  return statedS3Options({ caFile, credentialsFile }, {}).caFile;
}

function joined(known: Buffer | undefined, more: Buffer | undefined): Buffer | undefined {
  if (!known || !more) return known ?? more;
  return known.includes(more) ? known : Buffer.concat([known, Buffer.from('\n'), more]);
}
