/**
 * The journal in front of RocksDB. A small job is durable once it is synced here, and reaches RocksDB later in a batch.
 *
 * Syncing a growing file also writes its inode, and RocksDB frames and indexes each record. A preallocated file that is
 * overwritten in place needs a single block write. For 300 bytes, this halves both latency and CPU time.
 *
 * Format: the file JOURNAL in the log directory, always {@link journalBytes} long, holds little-endian records from
 * offset 0:
 *
 * ```
 *  0  u32  CRC-32 of the rest of the record
 *  4  u32  length of the job
 *  8  u48  epoch
 * 14  u32  number of the record in its epoch: 0, 1, ...
 * 18       the job, as in log-job.ts
 * ```
 *
 * RocksDB stores the current epoch at key "j": u48 epoch, u32 CRC-32; 0 if absent. A checkpoint writes all jobs of the
 * epoch and the next epoch number to RocksDB in one synced batch. The journal then restarts at offset 0. Therefore:
 *
 * - RocksDB's content is synced, and older than every journal record of the current epoch.
 * - Jobs put and delete by key, so replaying all of them in order is idempotent.
 * - The journal ends at the first record that is torn or of another epoch. The tail mark reveals whether acknowledged
 *   writes followed it.
 */
import {
  closeSync,
  constants,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  openSync,
  readSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { crc32 } from 'node:zlib';

export const journalBytes = 512 << 10;
/** Larger jobs go directly to RocksDB, because its fixed overhead per write is small relative to their size. */
export const maxJournaledBytes = 16 << 10;
const headerBytes = 18;

export class LogJournal {
  readonly #file: number;
  readonly #record = Buffer.allocUnsafe(headerBytes + maxJournaledBytes);
  /** The read buffer. It is reused, because the journal is read several times a second under load. */
  #content: Buffer | undefined;
  #epoch: number;
  #records = 0;
  #position = 0;

  /**
   * Creates the file if it is missing, and extends it to {@link journalBytes} if it is shorter. Throws file system
   * errors.
   */
  constructor(path: string, epoch: number) {
    this.#epoch = epoch;
    this.#file = openSync(path, constants.O_RDWR | constants.O_CREAT);
    const { size } = fstatSync(this.#file);
    if (size >= journalBytes) return;
    // Write real zeros, not a hole: the blocks must be allocated before the first job.
    writeAll(this.#file, Buffer.alloc(journalBytes - size), size);
    fsyncSync(this.#file);
    const folder = openSync(dirname(path), constants.O_RDONLY);
    fsyncSync(folder);
    closeSync(folder);
  }

  get epoch(): number {
    return this.#epoch;
  }

  get isEmpty(): boolean {
    return this.#records === 0;
  }

  /** Reads this epoch's jobs from the file. The buffers are valid until the next read. The next append follows them. */
  read(): Buffer[] {
    return this.#read(journalBytes);
  }

  /** Reads the jobs in the first `until` bytes. */
  #read(until: number): Buffer[] {
    this.#content ??= Buffer.allocUnsafeSlow(journalBytes);
    const bytes = this.#content;
    let length = 0;
    for (let read = 1; read > 0 && length < until; length += read)
      read = readSync(this.#file, bytes, length, until - length, length);
    const jobs: Buffer[] = [];
    let position = 0;
    while (position + headerBytes <= length) {
      const end = position + headerBytes + bytes.readUInt32LE(position + 4);
      if (end > length || bytes.readUIntLE(position + 8, 6) !== this.#epoch) break;
      if (bytes.readUInt32LE(position + 14) !== jobs.length) break;
      if (crc32(bytes.subarray(position + 4, end)) !== bytes.readUInt32LE(position)) break;
      jobs.push(bytes.subarray(position + headerBytes, end));
      position = end;
    }
    this.#records = jobs.length;
    this.#position = position;
    return jobs;
  }

  /**
   * Like {@link read}, but reads only up to the current write position.
   *
   * @throws Error if a record is missing or damaged
   */
  readBack(): Buffer[] {
    const written = this.#records;
    const jobs = this.#read(this.#position);
    if (jobs.length === written) return jobs;
    throw new Error(`Corruption: record ${jobs.length + 1} of ${written} in the journal is not what was written`);
  }

  /** Writes the job without syncing it. Returns false if the job is too large or the journal is full. */
  append(job: Uint8Array): boolean {
    const bytes = headerBytes + job.length;
    if (job.length > maxJournaledBytes || this.#position + bytes > journalBytes) return false;
    const record = this.#record;
    record.writeUInt32LE(job.length, 4);
    record.writeUIntLE(this.#epoch, 8, 6);
    record.writeUInt32LE(this.#records, 14);
    record.set(job, headerBytes);
    record.writeUInt32LE(crc32(record.subarray(4, bytes)), 0);
    writeAll(this.#file, record.subarray(0, bytes), this.#position);
    this.#position += bytes;
    this.#records++;
    return true;
  }

  sync(): void {
    fdatasyncSync(this.#file);
  }

  /** Starts the next epoch at offset 0. RocksDB must already hold all jobs and the new epoch. */
  restart(): void {
    this.#epoch++;
    this.#records = 0;
    this.#position = 0;
  }

  close(): void {
    closeSync(this.#file);
  }
}

function writeAll(file: number, bytes: Buffer, position: number): void {
  for (let written = 0; written < bytes.length; )
    written += writeSync(file, bytes, written, bytes.length - written, position + written);
}

/** Deletes the journal. Called when creating a log, since an existing journal would belong to a different log. */
export function removeJournal(path: string): void {
  rmSync(path, { force: true });
}
