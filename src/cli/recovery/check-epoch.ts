/**
 * Keeps a restore from silently choosing a backup that was written in a restore rehearsal, whose revision is higher
 * than the original cluster's. Pure.
 */
import { BackupError } from '../../backup/index.ts';
import { type EpochBackup, nameWithEpoch, newestOfEpochs, rivalEpochs } from '../../server/backup-epochs.ts';

/**
 * Checks the backup `candidate` against `others`, which have lower revisions. `ownEpoch` is the epoch of the masters
 * whose state is replaced. Returns a warning if the candidate may come from a rehearsal, which looks like a real
 * restore unless the original cluster wrote backups afterwards.
 *
 * @throws BackupError invalid if the user must choose
 */
export function checkEpoch(
  candidate: EpochBackup & { readonly epoch: number },
  others: readonly EpochBackup[],
  place: string,
  ownEpoch?: number,
): string | undefined {
  const backups = [candidate, ...others];
  const unread = backups.find(
    ({ epoch, takenAt }) => (epoch === 'denied' || epoch === 'unavailable') && takenAt > candidate.takenAt,
  );
  const { epoch } = candidate;
  const newest = newestOfEpochs(backups);
  const choose = (why: string) =>
    new BackupError(
      'invalid',
      `${why}. Specify the backup to restore. These are the newest backups of each epoch (a copy has a higher epoch than its original):\n` +
        newest.map((one) => `  ${place.replace(/\/+$/, '')}/${nameWithEpoch(one)}`).join('\n'),
    );
  if (rivalEpochs(backups, epoch).length > 0)
    throw choose(
      `several copies of the cluster wrote backups to ${place} at the same time, as happens in a restore rehearsal`,
    );
  if (ownEpoch !== undefined && epoch > ownEpoch)
    throw choose(
      `this cluster has epoch ${ownEpoch}, but a restored or recovered copy with a higher epoch wrote backups to ${place}`,
    );
  if (unread) throw choose(`${unread.name} has a later date than ${candidate.name}, but cannot be read`);
  if (newest.length === 1 || epoch === ownEpoch) return undefined;
  const older = newest[1]!;
  const hours = (Date.parse(candidate.takenAt) - Date.parse(older.takenAt)) / 3_600_000;
  const gap = hours < 48 ? `${hours.toFixed(1)} hours` : `${Math.round(hours / 24)} days`;
  return (
    `${nameWithEpoch(candidate)} was written after a restore or recovery. If that was a rehearsal, restore ` +
    `${nameWithEpoch(older)} instead, which was taken ${older.takenAt}, ${gap} earlier, and lacks all later changes. ` +
    'After a real recovery, ignore this warning'
  );
}
