/** Takes the backup that precedes an upgrade. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { BackupError, openTarget } from '../../backup/index.ts';
import { type TakenSnapshot, withSnapshot } from '../../server/cluster/snapshot-source.ts';
import { CliError, describeError } from '../cli-error.ts';
import { s3OptionsFor } from '../commands/backup.ts';
import { callMaster } from '../reach/call-master.ts';
import type { ReachedCluster } from '../reach/index.ts';
import { note } from './note.ts';
import { expireUpgradeBackups, writeUpgradeBackup } from './upgrade-backup.ts';

/** A path below which no directory can be created. */
const noHome = '/dev/null';

/**
 * The place defaults to a directory on this host, so that an upgrade needs neither a backup schedule nor its bucket.
 * A script with only a kubeconfig may have no writable home. That is a warning, unless it asked for a trial or a place.
 * @throws CliError if there is no verified backup otherwise
 */
export async function backUpFirst(
  reached: ReachedCluster,
  { backupTo, trial }: { readonly backupTo?: string; readonly trial?: boolean },
): Promise<void> {
  if (backupTo === '')
    throw new CliError('nothing was restarted, because --backup-to is empty. Name a directory or bucket');
  const to = backupTo ?? defaultPlace(reached);
  const isOptional = reached.kind === 'kubeconfig' && backupTo === undefined && !trial;
  note(`Taking a backup in ${to}...`);
  try {
    const target = openTarget(to, s3OptionsFor(to, {}, reached.backup));
    const write = async (snapshot: TakenSnapshot) => {
      const name = await writeUpgradeBackup(target, snapshot).catch((error: unknown) => {
        if (!(isOptional && error instanceof BackupError && error.code === 'unavailable')) throw error;
        note(`warning: upgrading WITHOUT A BACKUP: ${error.message}. Name another place with --backup-to`);
      });
      if (name === undefined) return;
      note(`Backup verified: ${target.description.replace(/\/$/, '')}/${name}`);
      await expireUpgradeBackups(target, snapshot, name).then(
        (expired) => {
          for (const one of expired) note(`Deleted the backup of an earlier upgrade: ${one}`);
        },
        (error: unknown) => note(`warning: backups of earlier upgrades were not deleted: ${describeError(error)}`),
      );
    };
    await callMaster(reached, 'follower', (client) => withSnapshot(client, write));
  } catch (error) {
    throw new CliError(
      `nothing was restarted, because the backup failed: ${describeError(error)}. Fix that, choose another place with --backup-to, or skip the backup with --no-backup`,
    );
  }
}

/** A backup holds every Secret, so it never goes to the working directory unasked. */
function defaultPlace({ kind, backupsDir }: ReachedCluster): string {
  if (kind !== 'kubeconfig') return backupsDir;
  return join(process.env.XDG_STATE_HOME || join(home(), '.local/state'), 'trimast/backups');
}

function home(): string {
  try {
    return homedir() || noHome;
  } catch {
    // HOME is unset, and the user has no entry in the user database.
    return noHome;
  }
}
