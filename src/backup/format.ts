/**
 * A backup as one file, so that it can be copied, uploaded and checked on its own. Version 1, numbers little-endian:
 *
 * ```
 * 8 bytes   "TRIBKUP1"
 * manifest  u32 length, u32 CRC-32, JSON (see Manifest)
 * chunk*    u32 stored length (> 0), u32 raw length, u32 CRC-32 of the stored bytes, the stored bytes
 * end       u32 0
 * trailer   u32 length, u32 CRC-32, JSON (see Trailer); nothing follows
 * ```
 *
 * Concatenated, the raw chunks are the store's snapshot, which has its own checksums and state hash.
 * Each chunk is compressed separately, so that an error can name the damaged chunk and memory stays bounded.
 */
export const magic = Buffer.from('TRIBKUP1');
/** Snapshots come in chunks of 1 MiB, so a length above this limit means corruption. */
export const maxChunkBytes = 16 << 20;
export const maxHeadBytes = 1 << 20;

export type Compression = 'none' | 'gzip' | 'zstd';

export interface Manifest {
  readonly format: 1;
  readonly clusterId: string;
  readonly epoch: number;
  readonly revision: number;
  readonly appliedIndex: number;
  /** ISO 8601, UTC. */
  readonly takenAt: string;
  /** The Trimast version that wrote the backup. */
  readonly version: string;
  readonly compression: Compression;
}

export interface Trailer {
  readonly chunks: number;
  readonly rawBytes: number;
  readonly storedBytes: number;
  /** The hexadecimal SHA-256 of the uncompressed bytes. */
  readonly sha256: string;
}

const extension = '.backup';

/**
 * Returns `trimast-<cluster>-r<revision>-<time>.backup`. The name holds all that a listing needs, but does not sort by
 * age.
 */
export function backupName({ clusterId, revision, takenAt }: Manifest): string {
  const time = takenAt.replace(/[-:]/g, '').replace(/\.\d+/, '');
  return `trimast-${clusterId}-r${revision}-${time}${extension}`;
}

/** Adds `-scheduled` to the name. The suffix identifies backups that the schedule took and may therefore delete. */
export function scheduledName(name: string): string {
  return `${name.slice(0, -extension.length)}-scheduled${extension}`;
}

export interface NamedBackup {
  readonly name: string;
  readonly clusterId: string;
  readonly revision: number;
  readonly takenAt: string;
  /** Set if the name has the suffix that `scheduledName` adds. */
  readonly scheduled?: true;
}

/** Returns undefined if the name is not that of a Trimast backup. */
export function parseBackupName(name: string): NamedBackup | undefined {
  const match = /^trimast-([A-Za-z0-9._-]+)-r(\d+)-(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z(-scheduled)?\.backup$/.exec(
    name,
  );
  if (!match) return undefined;
  const [, clusterId, revision, year, month, day, hour, minute, second, mark] = match;
  const takenAt = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`;
  return { name, clusterId: clusterId!, revision: Number(revision), takenAt, ...(mark && { scheduled: true }) };
}
