/**
 * Distinguishes a cluster's state backups from those of its copies, which have the same cluster ID. Every restore and
 * recovery starts a new epoch, which each backup's manifest records.
 */
import { BackupError, type BackupTarget, type NamedBackup, openBackup } from '../backup/index.ts';
import { isDenied } from '../backup/s3/s3-client.ts';
import { laterEpoch } from './offline/later-than-all.ts';
import { revisionBump } from './offline/state-folder.ts';

const concurrentReads = 8;
/**
 * An epoch that exceeds all lower epochs by more than this is assumed to be derived from the clock instead of
 * incremented.
 */
const clockEpochGap = 1_000;

export interface EpochBackup extends NamedBackup {
  /** The epoch in the backup's manifest, or a string that says why the manifest could not be read. */
  readonly epoch: number | 'damaged' | 'denied' | 'unavailable';
}

/**
 * Reads each backup's epoch from its manifest. `known` caches the epochs by name, and is pruned to the names in
 * `backups`. Backups in `reread` are read even if cached, but the result replaces the cached epoch only if the backup
 * is damaged.
 */
export async function readEpochs(
  target: Pick<BackupTarget, 'read'>,
  backups: readonly NamedBackup[],
  known = new Map<string, number>(),
  reread: ReadonlySet<string> = new Set(),
): Promise<EpochBackup[]> {
  const read = async (backup: NamedBackup): Promise<EpochBackup> => {
    const cached = known.get(backup.name);
    if (cached !== undefined && !reread.has(backup.name)) return { ...backup, epoch: cached };
    const epoch = await readEpoch(target, backup.name);
    return { ...backup, epoch: epoch === 'damaged' ? epoch : (cached ?? epoch) };
  };
  const all: EpochBackup[] = [];
  for (let from = 0; from < backups.length; from += concurrentReads)
    all.push(...(await Promise.all(backups.slice(from, from + concurrentReads).map(read))));
  known.clear();
  for (const { name, epoch } of all) if (typeof epoch === 'number') known.set(name, epoch);
  return all;
}

async function readEpoch(target: Pick<BackupTarget, 'read'>, name: string): Promise<EpochBackup['epoch']> {
  async function* pieces(): AsyncGenerator<Uint8Array> {
    yield* await target.read(name);
  }
  const source = pieces();
  try {
    return (await openBackup(name, source).finally(() => source.return(undefined))).manifest.epoch;
  } catch (error) {
    if (error instanceof BackupError && error.code === 'damaged') return 'damaged';
    return isDenied(error) || (error as NodeJS.ErrnoException).code === 'EACCES' ? 'denied' : 'unavailable';
  }
}

/** Whether the backup counts for the schedule and retention of the cluster whose epoch and revision are `own`. Pure. */
export function isOwnBackup(backup: EpochBackup, own: { readonly epoch: number; readonly revision: number }): boolean {
  // Backups must expire even if the credentials cannot read them, so the revision decides. A restore raises the
  // revision by at least `revisionBump`.
  if (backup.epoch === 'denied')
    return backup.revision <= own.revision && (own.epoch === 1 || own.revision - backup.revision < revisionBump);
  return backup.epoch === own.epoch;
}

/**
 * Returns the names of the damaged backups that are older than the newest `keep` backups in `own`. Returns none if
 * `own` has fewer than `keep`. Pure.
 */
export function expiredDamaged(damaged: readonly EpochBackup[], own: readonly EpochBackup[], keep: number): string[] {
  const oldestKeptAt = own.map(({ takenAt }) => takenAt).sort()[own.length - keep];
  return damaged.flatMap(({ name, takenAt }) => (oldestKeptAt !== undefined && takenAt < oldestKeptAt ? name : []));
}

/** Returns the backup with the highest revision of each epoch, in descending order of revision. Pure. */
export function newestOfEpochs(backups: readonly EpochBackup[]): EpochBackup[] {
  const sorted = backups
    .filter(({ epoch }) => typeof epoch === 'number')
    .sort((a, b) => b.revision - a.revision || b.takenAt.localeCompare(a.takenAt));
  return [...Map.groupBy(sorted, ({ epoch }) => epoch).values()].map(([newest]) => newest!);
}

/**
 * Returns the backup with the highest revision of each epoch that competes with `epoch`: a later epoch, or an earlier
 * one that still wrote backups after `epoch` began. Pure.
 */
export function rivalEpochs(backups: readonly EpochBackup[], epoch: number): EpochBackup[] {
  const lower = backups.flatMap((one) => (typeof one.epoch === 'number' && one.epoch < epoch ? one.epoch : []));
  const isFromClock = lower.every((one) => epoch - one > clockEpochGap);
  const [firstAt] = backups.flatMap((one) => (one.epoch === epoch ? one.takenAt : [])).sort();
  // The first backups of `epoch` may have expired, so an epoch that was derived from the clock also serves as its start
  // time.
  const isAfterStart = ({ takenAt }: EpochBackup) =>
    (firstAt !== undefined && takenAt > firstAt) || (isFromClock && laterEpoch(Date.parse(takenAt)) > epoch);
  const isRival = (one: EpochBackup) =>
    typeof one.epoch === 'number' && (one.epoch > epoch || (one.epoch < epoch && isAfterStart(one)));
  return newestOfEpochs(backups.filter(isRival));
}

export const nameWithEpoch = ({ name, epoch }: EpochBackup): string => `${name} (epoch ${epoch})`;

/** Returns the warning about damaged, foreign or unreadable backups in the destination `place`. Pure. */
export function destinationWarning(backups: readonly EpochBackup[], epoch: number, place: string): string | undefined {
  const warnings = [damageWarning(backups, place), otherEpochsWarning(backups, epoch, place)];
  return warnings.filter((text) => text !== undefined).join('; ') || undefined;
}

function damageWarning(backups: readonly EpochBackup[], place: string): string | undefined {
  const [newest, ...older] = backups
    .filter(({ epoch }) => epoch === 'damaged')
    .sort((a, b) => b.takenAt.localeCompare(a.takenAt));
  if (!newest) return undefined;
  const more = older.length > 0 ? ` (and ${older.length} more)` : '';
  return `the state backup ${newest.name} in ${place} is damaged${more}. Check the storage, and delete the file`;
}

function otherEpochsWarning(backups: readonly EpochBackup[], epoch: number, place: string): string | undefined {
  const rivals = rivalEpochs(backups, epoch);
  if (rivals.length > 0)
    return (
      `another copy of this cluster has written state backups to ${place}, the newest being ` +
      `${rivals.map(nameWithEpoch).join(' and ')}. This cluster has epoch ${epoch}. Stop the copy's backups and ` +
      'remove them; until then, always name the backup that you restore'
    );
  // A restore raises the revision by at least `revisionBump`, so the names still show that there are several epochs.
  const denied = backups.flatMap((one) => (one.epoch === 'denied' ? one.revision : [])).sort((a, b) => a - b);
  if (denied.some((revision, index) => index > 0 && revision - denied[index - 1]! >= revisionBump))
    return (
      `${place} holds state backups of several epochs, and the credentials are not allowed to read them, so the newest may be ` +
      'from another copy of this cluster. Remove the backups of other epochs, or grant read permission'
    );
  const unread = backups.find((one) => one.epoch === 'unavailable');
  return unread && `the state backup ${unread.name} in ${place} cannot be read, so it does not expire`;
}
