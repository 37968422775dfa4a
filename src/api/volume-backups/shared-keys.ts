import { backupGroup } from './types.ts';

/**
 * An annotation on the VolumeBackupPolicy: "true" if the S3 keys given to nodes can also access the backups of the
 * cluster state. The leader keeps the annotation up to date.
 */
export const sharedKeysAnnotation = `${backupGroup}/keys-reach-state-backups`;

export function sharedKeysRemedy(to: string): string {
  const prefix = `${to.replace(/\/+$/, '')}/volumes/`;
  return `Create keys that are limited to ${prefix}, and run "trimast volume backup enable --s3-credentials FILE"`;
}
