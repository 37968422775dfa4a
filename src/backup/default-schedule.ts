/** The schedule of state backups that `init` and `up` give a new cluster. */
export const defaultBackupSchedule = '12h';
