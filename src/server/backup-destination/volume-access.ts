/** The S3 settings of volume backups, which are stored in the policy and in its Secret. Pure. */
import { createHash } from 'node:crypto';
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { backupGroup, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import type { S3Settings } from '../../backup/s3/credentials.ts';
import { caKey } from '../../backup/volumes/repository.ts';

/**
 * The Secret's annotation that holds the {@link Fingerprints} of the state backups' settings as they were last seen.
 */
export const stateAccessAnnotation = `${backupGroup}/state-access`;

export interface Bucket {
  /** `s3://BUCKET/PREFIX`. */
  readonly to: string;
  readonly s3: S3Settings;
}

export const accessFields = ['endpoint', 'region', 'credentials', 'extraCa'] as const;
export type Fingerprints = Readonly<Record<(typeof accessFields)[number], string>>;

/**
 * Returns the bucket of the volume backups, or undefined if the policy names no S3 destination or the keys are missing.
 */
export function volumeBucketOf(policy: VolumeBackupPolicy | undefined, secret: Secret | undefined): Bucket | undefined {
  const read = (key: string) => Buffer.from(secret?.data?.[key] ?? '', 'base64').toString() || undefined;
  const [accessKeyId, secretAccessKey] = [read('AWS_ACCESS_KEY_ID'), read('AWS_SECRET_ACCESS_KEY')];
  const { to, s3 } = policy?.spec ?? {};
  if (!to?.startsWith('s3://') || !s3 || !accessKeyId || !secretAccessKey) return undefined;
  const ca = read(caKey);
  const credentials = { accessKeyId, secretAccessKey, sessionToken: read('AWS_SESSION_TOKEN') };
  const extraCa = ca === undefined ? undefined : Buffer.from(ca);
  return { to, s3: { endpoint: s3.endpoint, region: s3.region ?? 'us-east-1', credentials, extraCa } };
}

/** Returns the Secret's `data` as a merge patch. */
export function secretDataOf({ credentials, extraCa }: S3Settings): Record<string, string | null> {
  const encode = (value: string | Buffer | undefined) => (value ? Buffer.from(value).toString('base64') : null);
  return {
    AWS_ACCESS_KEY_ID: encode(credentials.accessKeyId),
    AWS_SECRET_ACCESS_KEY: encode(credentials.secretAccessKey),
    AWS_SESSION_TOKEN: encode(credentials.sessionToken),
    [caKey]: encode(extraCa),
  };
}

export function fingerprintsOf({ endpoint, region, credentials, extraCa = Buffer.alloc(0) }: S3Settings): Fingerprints {
  const { accessKeyId, secretAccessKey, sessionToken = '' } = credentials;
  const hash = (value: string | Buffer) => createHash('sha256').update(value).digest('base64url');
  return {
    endpoint: hash(endpoint),
    region: hash(region),
    credentials: hash(JSON.stringify([accessKeyId, secretAccessKey, sessionToken])),
    extraCa: hash(extraCa),
  };
}

export const describeAccess = (s3: S3Settings): string => JSON.stringify(fingerprintsOf(s3));

/**
 * Each field that had the state backups' previous value gets their new value. A field that was set separately is kept.
 */
export function followedAccess(volumes: S3Settings, state: S3Settings, before: Partial<Fingerprints>): S3Settings {
  const own = fingerprintsOf(volumes);
  const shared = accessFields.filter((field) => own[field] === before[field]);
  return { ...volumes, ...Object.fromEntries(shared.map((field) => [field, state[field]])) };
}
