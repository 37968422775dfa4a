import { backupGroup } from './types.ts';

/** On the policy: "true" if the bucket keys that nodes get also reach the state backups. The leader keeps it current. */
export const sharedKeysAnnotation = `${backupGroup}/keys-reach-state-backups`;

export function sharedKeysRemedy(to: string): string {
  const prefix = `${to.replace(/\/+$/, '')}/volumes/`;
  return `Create keys that are limited to ${prefix}, and run "trimast volume backup enable --s3-credentials FILE"`;
}
