import { backupGroup } from '../../api/volume-backups/types.ts';

/**
 * The leader sets this annotation on the policy when volume backups could not adopt changed S3 settings of the state
 * backups. Its value is the reason.
 */
export const followProblemAnnotation = `${backupGroup}/state-settings-problem`;
