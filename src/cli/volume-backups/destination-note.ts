/**
 * The notes about volume backups that `trimast config set` prints after the state backups' destination or S3 settings
 * have changed.
 */
import { backupResources, policyName, type VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { bucketOf, isSameBucket } from '../../backup/s3/merge-settings.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { withSession } from '../api/api-session.ts';
import type { ClusterOptions } from '../reach/index.ts';

const plain = (place: string) => place.replace(/\/+$/, '');

/** `changed` has the keys of the changed settings, and `stateTo` is `backup.to` after the change. Pure. */
export function destinationNotes(
  policy: VolumeBackupPolicy | undefined,
  changed: readonly string[],
  stateTo: string,
): string[] {
  if (!policy || policy.spec.suspend) return [];
  const { to } = policy.spec;
  const notes: string[] = [];
  // Suggests the new destination only if it is a bucket, because a directory on the masters may not exist on the nodes.
  const place = bucketOf(stateTo) ? stateTo : 'PLACE';
  if (changed.includes('backup.to') && plain(to) !== plain(stateTo))
    notes.push(
      `Volume backups stay in ${to}. To write new ones elsewhere, run "trimast volume backup enable --to ${place}", ` +
        'and keep the old destination while you need its backups.',
    );
  if (bucketOf(to) && changed.some((key) => key.startsWith('backup.s3.')))
    notes.push(
      isSameBucket(to, stateTo)
        ? 'Volume backups adopt each changed S3 setting that they shared with state backups, once the leader has tested it. ' +
            '"trimast status" reports a failed test, so run it before you revoke the old keys.'
        : `Volume backups keep their own S3 settings for ${to}. Change those with "trimast volume backup enable".`,
    );
  return notes;
}

/**
 * Reads the volume backup policy and returns the notes. The settings change is already stored, so a failure to read the
 * policy is only another note.
 */
export function readDestinationNotes(
  options: ClusterOptions,
  changed: readonly string[],
  stateTo: string,
): Promise<string[]> {
  return withSession(options, ({ client }) =>
    orMissing(client.get<VolumeBackupPolicy>(backupResources.policies, { name: policyName })),
  ).then(
    (policy) => destinationNotes(policy, changed, stateTo),
    ({ message }: Error) => [
      `The volume backup policy could not be read (${message}). Check with "trimast status" where volume backups go.`,
    ],
  );
}
