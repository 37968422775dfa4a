/**
 * Reads the backup that a restore starts from: the one that is named, or the intact one with the highest revision in a
 * directory or bucket.
 */
import { statSync } from 'node:fs';
import { basename } from 'node:path';
import {
  BackupError,
  type Manifest,
  newestFirst,
  openBackup,
  openBackupSource,
  openTarget,
  parseBackupName,
  type S3Access,
} from '../../backup/index.ts';
import { readEpochs } from '../../server/backup-epochs.ts';
import { markRestored } from '../../server/offline/restore-id.ts';
import { type OfflineState, stateOfBackup } from '../../server/offline/state-folder.ts';
import type { Progress } from '../progress.ts';
import { isBucket } from './backup-schedule.ts';
import { checkEpoch } from './check-epoch.ts';

export interface FoundBackup {
  /** A path or `s3://bucket/prefix/NAME`. */
  readonly file: string;
  readonly manifest: Manifest;
  readonly state: OfflineState;
}

interface BackupSearch {
  readonly s3: S3Access;
  /** If set, only the backups of this cluster in a directory or bucket are considered. */
  readonly clusterId?: string | undefined;
  /** The epoch of the masters whose state the restore replaces. */
  readonly epoch?: number | undefined;
}

export const afterRestoreAdvice =
  'Only the cluster state went back; volumes and images on the nodes are as they were. Once the nodes are Ready, ' +
  'compare them with "trimast volume list -A" and "trimast image check".';

/** Advice for a restore that finishes before the API serves, and so cannot read the volume backup settings. */
export const volumeBackupsAdvice =
  'If volume backups were on, the restored cluster can read them but takes no new ones. If it replaces the original, run ' +
  '"trimast volume backup take-over" once it is up. If they were turned on only after this state backup, they are now off, and ' +
  'their password is only in later state backups.';

/** Reads the whole backup and verifies every checksum. */
export async function readBackupFile(file: string, s3: S3Access): Promise<FoundBackup> {
  const { manifest, chunks } = await openBackup(basename(file), await openBackupSource(file, s3));
  return { file, manifest, state: await stateOfBackup(chunks(), manifest.appliedIndex) };
}

/**
 * Reads the named backup, or the intact one with the highest revision in `place`. Only damaged backups are skipped: one
 * that cannot be fetched may be intact, and choosing an older one would lose writes.
 *
 * @throws BackupError
 */
export async function findBackup(
  place: string,
  { s3, clusterId, epoch }: BackupSearch,
  progress: Pick<Progress, 'done' | 'line'>,
): Promise<FoundBackup> {
  const found = await read();
  markRestored(found.state);
  const { clusterId: id, revision, takenAt } = found.manifest;
  progress.done(`read ${basename(found.file)}: cluster ${id}, revision ${revision}, taken ${takenAt}`);
  return found;

  async function read(): Promise<FoundBackup> {
    const mayHoldMany = isBucket(place)
      ? !place.endsWith('.backup')
      : statSync(place, { throwIfNoEntry: false })?.isDirectory();
    if (!mayHoldMany) return readBackupFile(place, s3);
    const target = openTarget(place, s3);
    const names = newestFirst(await target.list(), place, clusterId);
    if (names.length === 0) return readRenamed(place, s3);
    const backups = await readEpochs(
      target,
      names.flatMap((name) => parseBackupName(name) ?? []),
    );
    for (const [index, candidate] of backups.entries()) {
      try {
        const found = await readBackupFile(`${place.replace(/\/+$/, '')}/${candidate.name}`, s3);
        const warning = checkEpoch(
          { ...candidate, epoch: found.manifest.epoch },
          backups.slice(index + 1),
          place,
          epoch,
        );
        if (warning !== undefined) progress.line(`  Warning: ${warning}.`);
        return found;
      } catch (error) {
        if (!(error instanceof BackupError && error.code === 'damaged')) throw error;
        progress.line(`  Warning: skipping a damaged backup: ${error.message}`);
      }
    }
    throw new BackupError('damaged', `none of the ${names.length} backups in ${place} is intact`);
  }
}

/** Reads `place` as a single object, because the URL of a renamed backup looks like a prefix. */
async function readRenamed(place: string, s3: S3Access): Promise<FoundBackup> {
  const none = new BackupError('not-found', `there is no backup in ${place}`);
  if (!/^s3:\/\/[^/]+\/.*[^/]$/.test(place)) throw none;
  return readBackupFile(place, s3).catch((error: unknown) => {
    throw error instanceof BackupError && ['not-found', 'damaged'].includes(error.code) ? none : error;
  });
}
