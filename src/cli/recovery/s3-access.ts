/** S3 settings from the command line, else the environment, else the keys file of the cluster that is restored. */
import { parseCredentials, resolveS3Settings, type S3Options, type S3Settings } from '../../backup/s3/credentials.ts';
import type { MasterConfig } from '../../server/config.ts';
import { contentIn, type KeysFile } from './keys-file.ts';

/** @throws BackupError when there are no credentials anywhere */
export function s3Access(options: S3Options, keys?: KeysFile, env: NodeJS.ProcessEnv = process.env): S3Settings {
  const saved = (keys?.config as Partial<MasterConfig> | undefined)?.backup?.s3 ?? {};
  const inKeys = (path: string | undefined) => keys && contentIn(keys, path);
  const {
    AWS_ENDPOINT_URL,
    AWS_REGION,
    AWS_CA_BUNDLE: _,
    ...credentials
  } = parseCredentials(inKeys(saved.credentialsFile) ?? '');
  const hasOwn = options.credentialsFile ?? env.AWS_ACCESS_KEY_ID ?? env.AWS_SHARED_CREDENTIALS_FILE;
  const settings = resolveS3Settings(options, {
    AWS_ENDPOINT_URL: saved.endpoint ?? AWS_ENDPOINT_URL,
    AWS_REGION: saved.region ?? AWS_REGION,
    ...(hasOwn === undefined && credentials),
    ...env,
  });
  const ca = inKeys(saved.caFile);
  return { ...settings, extraCa: settings.extraCa ?? (ca === undefined ? undefined : Buffer.from(ca)) };
}
