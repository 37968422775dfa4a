/**
 * Writes and verifies the backup that precedes an upgrade. Its name ends in
 * `-eEPOCH-before-upgrade-from-VERSION.backup`, which no schedule counts or deletes. An upgrade in turn deletes only
 * backups with such a name.
 */
import {
  BackupError,
  type BackupTarget,
  backupName,
  encodeBackup,
  type Manifest,
  parseBackupName,
  verifyBackup,
} from '../../backup/index.ts';
import type { TakenSnapshot } from '../../server/cluster/snapshot-source.ts';

/** The directory is often on a master's disk, and a master whose disk is full stops. */
const keptFreeBytes = 256 * 2 ** 20;
/** Counted for each version, so that repeating the command never deletes the last backup of the earlier version. */
const keptPerVersion = 3;
/** Repeated runs after a bad upgrade must not push out the backup from before it. */
const keptMs = 7 * 24 * 3_600_000;

/** A restored copy has the original's cluster ID and may share its backup directory, but has a later epoch. */
const suffixOf = ({ epoch, version }: Pick<Manifest, 'epoch' | 'version'>) =>
  `-e${epoch}-before-upgrade-from-${version.replace(/[^\w.]/g, '_')}.backup`;

/**
 * Returns the backup's name. A failure leaves no partial or damaged backup, and deletes no other.
 * @throws BackupError, or the error of the snapshot stream
 */
export async function writeUpgradeBackup(
  target: BackupTarget,
  { chunks, ...snapshot }: TakenSnapshot,
  takenAt = new Date().toISOString(),
): Promise<string> {
  const manifest: Manifest = { format: 1, ...snapshot, takenAt, compression: 'zstd' };
  const name = backupName(manifest).replace(/\.backup$/, suffixOf(manifest));
  const content = encodeBackup(manifest, chunks, () => undefined);
  await target.write(name, withinSpace(target, content));
  try {
    await verifyBackup(name, await target.read(name));
  } catch (error) {
    if (error instanceof BackupError && error.code === 'damaged') await target.remove(name);
    throw error;
  }
  return name;
}

/**
 * Deletes backups that earlier upgrades of the same cluster, epoch and version wrote, and returns their names. The
 * first, the newest ones and those of the last week stay. Revisions give the order, because clocks can jump.
 */
export async function expireUpgradeBackups(
  target: BackupTarget,
  snapshot: Omit<TakenSnapshot, 'chunks'>,
  newest: string,
): Promise<string[]> {
  const suffix = suffixOf(snapshot);
  const parse = (name: string) =>
    name.endsWith(suffix) ? parseBackupName(`${name.slice(0, -suffix.length)}.backup`) : undefined;
  const nowMs = Date.parse(parse(newest)?.takenAt ?? '');
  const earlier = (await target.list()).flatMap(({ name }) => {
    const parsed = parse(name);
    // A backup with a higher revision is not from this cluster's past.
    const isOwn = parsed?.clusterId === snapshot.clusterId && parsed.revision <= snapshot.revision;
    return isOwn && name !== newest ? [{ ...parsed, name }] : [];
  });
  const expired = earlier
    .sort((a, b) => b.revision - a.revision || b.takenAt.localeCompare(a.takenAt))
    .slice(keptPerVersion - 1, -1)
    .filter(({ takenAt }) => nowMs - Date.parse(takenAt) > keptMs);
  for (const { name } of expired) await target.remove(name);
  return expired.map(({ name }) => name);
}

async function* withinSpace(target: BackupTarget, content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const piece of content) {
    const freeBytes = await target.freeBytes?.();
    if (freeBytes !== undefined && freeBytes - piece.length < keptFreeBytes)
      throw new BackupError(
        'unavailable',
        `it would leave less than ${keptFreeBytes / 2 ** 20} MiB free in ${target.description}`,
      );
    yield piece;
  }
}
