/** Checks that a trial upgrade can be rolled back now. It changes nothing. */
import { backupResources, isFinal, type VolumeBackup, type VolumeTransfer } from '../../api/volume-backups/types.ts';
import { orMissing } from '../../backup/volumes/context.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ApiClient } from '../../client/types.ts';
import { levels } from '../../server/cluster-version/levels.ts';
import { readTrial } from '../../server/cluster-version/read-trial.ts';
import { CliError } from '../cli-error.ts';

/**
 * Returns the version to roll back to.
 * @throws CliError if there is no trial, or work is under way that the earlier version would misread
 */
export async function checkRollback(client: ApiClient): Promise<string> {
  const record = await readTrial(client);
  if (!record || record.isFinalizing)
    throw new CliError(
      'no upgrade is on trial: it was finalized, or made without --trial. The cluster may hold data that the earlier version misreads, so restore the backup from before the upgrade instead',
    );
  const problems = record.fromLevel < levels.version03 ? await volumeProblems(client) : [];
  if (problems.length > 0) throw new CliError(`do not roll back yet: ${problems.join('; ')}`);
  return record.fromVersion;
}

/** Version 0.2.0 takes the data of an unfinished backup for a backup, and drops the new options of a restore. */
async function volumeProblems(client: ApiClient): Promise<string[]> {
  const backups = (await orMissing(client.list<VolumeBackup>(backupResources.backups)))?.items ?? [];
  const transfers = (await orMissing(client.list<VolumeTransfer>(backupResources.transfers)))?.items ?? [];
  const inPhase = (phase: string) => backups.filter(({ status }) => status?.phase === phase).map(keyOf);
  return [
    ...inPhase('Running').map((claim) => `claim ${claim} is being backed up, so wait for that`),
    ...inPhase('Failed').map(
      (claim) =>
        `the last backup of claim ${claim} failed, and the earlier version could expire good backups for its remains, so fix it or run "trimast volume backup disable"`,
    ),
    ...transfers
      .filter((one) => one.spec.restore && !isFinal(one))
      .map((one) => `the restore ${keyOf(one)} is running, so wait for that`),
  ];
}
