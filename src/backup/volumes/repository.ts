/** Derives restic's repository URL and credentials from the policy and its Secret. */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import {
  backupResources,
  policyName,
  repositorySecret,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import type { ApiClient } from '../../client/types.ts';

/** Contains credentials: never log it, and never put it into a status or a command line. */
export interface Repository {
  readonly url: string;
  readonly env: Readonly<Record<string, string>>;
  /** PEM certificates that verify the S3 server. */
  readonly ca?: string | undefined;
}

export const passwordKey = 'RESTIC_PASSWORD';
export const caKey = 'ca.crt';
const accessKeys = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY'];
const tokenKey = 'AWS_SESSION_TOKEN';
export const secretKeys: readonly string[] = [passwordKey, ...accessKeys, tokenKey];

/** Pure. @throws Error if a required key or setting is missing */
export function repositoryOf({ to, s3 }: VolumeBackupPolicy['spec'], { data = {} }: Secret): Repository {
  const read = (key: string) => Buffer.from(data[key] ?? '', 'base64').toString();
  const isBucket = to.startsWith('s3://');
  const required = [passwordKey, ...(isBucket ? accessKeys : [])];
  // Access keys are required, because without them restic would use the credentials of the node's cloud instance.
  const missing = required.find((key) => read(key) === '');
  if (missing) throw new Error(`Secret ${repositorySecret.namespace}/${repositorySecret.name} has no ${missing}`);
  const env = Object.fromEntries(required.map((key) => [key, read(key)]));
  const path = `${to.replace(/\/+$/, '')}/volumes`;
  if (!isBucket) return { url: path, env };
  if (!s3) throw new Error('the volume backup policy has no spec.s3.endpoint');
  return {
    url: `s3:${s3.endpoint}/${path.slice('s3://'.length)}`,
    env: {
      ...env,
      ...(read(tokenKey) && { [tokenKey]: read(tokenKey) }),
      ...(s3.region && { AWS_DEFAULT_REGION: s3.region }),
    },
    ca: read(caKey) || undefined,
  };
}

/** @throws Error if volume backups are not set up */
export async function readRepository(client: Pick<ApiClient, 'get'>): Promise<Repository> {
  try {
    const policy = await client.get<VolumeBackupPolicy>(backupResources.policies, { name: policyName });
    return repositoryOf(policy.spec, await client.get<Secret>(resources.secrets, repositorySecret));
  } catch (cause) {
    if (!isReason(cause, 'NotFound')) throw cause;
    const why = (cause as Error).message;
    throw new Error(`volume backups are not set up (${why}): run "trimast volume backup enable"`, { cause });
  }
}
