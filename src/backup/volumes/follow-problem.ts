import { backupGroup } from '../../api/volume-backups/types.ts';

/** On the policy: why volume backups could not take a change of the state backups' S3 settings. The leader sets it. */
export const followProblemAnnotation = `${backupGroup}/state-settings-problem`;
