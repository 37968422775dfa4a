/** Applies the options of `trimast init --from-backup` to the volume backups of the restored state. */
import type { Secret } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import {
  backupResources,
  policyName,
  repositorySecret,
  type VolumeBackupPolicy,
} from '../../api/volume-backups/types.ts';
import { bucketOf } from '../../backup/s3/merge-settings.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import type { ApiClient } from '../../client/types.ts';
import { hasRepository } from '../../server/backup-destination/probe.ts';
import {
  type Bucket,
  describeAccess,
  secretDataOf,
  volumeBucketOf,
} from '../../server/backup-destination/volume-access.ts';

export interface RestoreSource {
  /** The bucket from which the state backup was read. Undefined for a file or directory. */
  readonly bucket: Bucket | undefined;
  /** The S3 credentials that the user gave, if any. */
  readonly credentials: Bucket['s3']['credentials'] | undefined;
  /** Where the original cluster scheduled its state backups, if that is known. */
  readonly scheduledTo: string | undefined;
  /** Whether `--no-backup` was given. */
  readonly isOff: boolean;
}

const policyKey = { name: policyName };
const isSamePlace = (one: string, other: string) => one.replace(/\/+$/, '') === other.replace(/\/+$/, '');

/**
 * Returns the settings to try, best first. Unless the user gave credentials, the saved ones come before those that read
 * the state backup, which may come from the keys file and should not reach nodes. Pure.
 */
export function candidatesFor(saved: Bucket, { bucket, credentials, scheduledTo }: RestoreSource): Bucket[] {
  const withKeys = ({ to, s3 }: Bucket, keys = saved.s3.credentials) => ({ to, s3: { ...s3, credentials: keys } });
  const wasApart = bucketOf(scheduledTo) !== undefined && !isSamePlace(scheduledTo!, saved.to);
  const source = bucket && (!wasApart || isSamePlace(bucket.to, saved.to)) ? [bucket] : [];
  if (credentials) return [...source, withKeys(saved, credentials)];
  return source.flatMap((one) => [withKeys(one), one]);
}

/**
 * Points the restored volume backup policy at a repository that can be read, and suspends it for `--no-backup`. It
 * writes nothing to any bucket. Returns lines for the user.
 */
export async function adaptVolumeBackups(
  client: Pick<ApiClient, 'get' | 'patch'>,
  source: RestoreSource,
): Promise<string[]> {
  const policy = await orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, policyKey));
  if (!policy) return unknownRepository(source);
  const patchSpec = (spec: object) => client.patch(backupResources.policies, policyKey, 'merge', { spec });
  if (source.isOff) await patchSpec({ suspend: true });
  const saved = volumeBucketOf(policy, await orMissing(client.get<Secret>(resources.secrets, repositorySecret)));
  const candidates = saved ? candidatesFor(saved, source) : [];
  const { found, reasons } = await firstWithRepository(candidates);
  if (found && (!isSamePlace(found.to, saved!.to) || describeAccess(found.s3) !== describeAccess(saved!.s3))) {
    await client.patch(resources.secrets, repositorySecret, 'merge', { data: secretDataOf(found.s3) });
    await patchSpec({ to: found.to, s3: { endpoint: found.s3.endpoint, region: found.s3.region } });
  }
  const to = found?.to ?? policy.spec.to;
  const kept = `Warning: volume backups keep the destination and S3 credentials of the original cluster, because ${reasons[0]}.`;
  return [
    ...(!found && reasons.length > 0 ? [kept] : []),
    source.isOff || policy.spec.suspend
      ? `Volume backups are off. "trimast volume backup restore" can still read the existing ones in ${to}.`
      : `Volume backups in ${to} are read-only. If this cluster replaces the original, run "trimast volume backup take-over".`,
  ];
}

/**
 * Warns if the bucket has volume backups although the restored state has no backup policy, and so has neither their
 * settings nor their password.
 */
async function unknownRepository({ bucket }: RestoreSource): Promise<string[]> {
  const { found } = await firstWithRepository(bucket ? [bucket] : []);
  if (!found) return [];
  return [
    `Warning: ${found.to} holds volume backups, but this state has neither their settings nor their password, so ` +
      `they are off. Read them with "trimast volume backup restore --from ${found.to} --password-file FILE". ` +
      'To get the password, run "trimast volume backup env" in a cluster restored from a later state backup.',
  ];
}

async function firstWithRepository(candidates: readonly Bucket[]) {
  const reasons: string[] = [];
  for (const found of candidates) {
    try {
      if (await hasRepository(found)) return { found, reasons };
      reasons.push(`${found.to} has no volume backup repository`);
    } catch (error) {
      reasons.push((error as Error).message);
    }
  }
  return { found: undefined, reasons };
}
