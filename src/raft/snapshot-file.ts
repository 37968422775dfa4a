/**
 * Snapshot files: `snapshot-<index>-<term>` in the member's data directory. Version 1, little-endian:
 *
 * ```
 *  0  8 bytes  "TRISNAP1"
 *  8  u48      index
 * 14  u48      term
 * 20  u32      CRC-32 of bytes 0 to 19
 * then chunks: u32 length (> 0), u32 CRC-32 of the chunk, the chunk
 * then the end: u32 0, u32 number of chunks
 * ```
 *
 * A file gets its final name only when it is complete and synced: write `*.tmp`, fsync, rename, fsync the directory.
 */
import { type FileHandle, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { SnapshotMeta } from './core/types.ts';
import { GradualSync } from './gradual-sync.ts';
import { reasonOf, remedies, StorageError } from './log-storage.ts';

const magic = Buffer.from('TRISNAP1');
const headerBytes = 24;
/**
 * State machines are expected to produce chunks of about 1 MiB at most, so a length over this limit counts as damage.
 */
const maxChunkBytes = 16 << 20;

export function snapshotPath(dir: string, { index, term }: SnapshotMeta): string {
  return join(dir, `snapshot-${index}-${term}`);
}

function encodeHeader({ index, term }: SnapshotMeta): Buffer {
  const header = Buffer.alloc(headerBytes);
  magic.copy(header);
  header.writeUIntLE(index, 8, 6);
  header.writeUIntLE(term, 14, 6);
  header.writeUInt32LE(crc32(header.subarray(0, 20)), 20);
  return header;
}

function pair(first: number, second: number): Buffer {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt32LE(first, 0);
  bytes.writeUInt32LE(second, 4);
  return bytes;
}

/** Syncs a directory, which makes its new entries durable. */
export async function syncFolder(dir: string): Promise<void> {
  const folder = await open(dir, 'r');
  await folder.sync();
  await folder.close();
}

export class SnapshotWriter {
  readonly #dir: string;
  readonly #meta: SnapshotMeta;
  readonly #file: FileHandle;
  readonly #tmpPath: string;
  readonly #sync: GradualSync;
  #chunks = 0;

  private constructor(dir: string, meta: SnapshotMeta, file: FileHandle, tmpPath: string) {
    this.#dir = dir;
    this.#meta = meta;
    this.#file = file;
    this.#tmpPath = tmpPath;
    this.#sync = new GradualSync(file);
  }

  /** `tag` distinguishes concurrent writers of the same snapshot. */
  static async create(dir: string, meta: SnapshotMeta, tag: string): Promise<SnapshotWriter> {
    await mkdir(dir, { recursive: true });
    const tmpPath = `${snapshotPath(dir, meta)}.${tag}.tmp`;
    const file = await open(tmpPath, 'w');
    const writer = new SnapshotWriter(dir, meta, file, tmpPath);
    await file.writev([encodeHeader(meta)]);
    return writer;
  }

  async write(chunk: Uint8Array): Promise<void> {
    if (chunk.length === 0) return;
    this.#chunks++;
    await this.#attempt(() => this.#file.writev([pair(chunk.length, crc32(chunk)), chunk]));
    await this.#attempt(() => this.#sync.wrote(chunk.length));
  }

  /** Completes and syncs the file, renames it to its final name, and returns that path. */
  async finish(): Promise<string> {
    await this.#attempt(() => this.#file.writev([pair(0, this.#chunks)]));
    await this.#attempt(() => this.#file.sync());
    await this.#file.close();
    const path = snapshotPath(this.#dir, this.#meta);
    await rename(this.#tmpPath, path);
    await syncFolder(this.#dir);
    return path;
  }

  async abort(): Promise<void> {
    await this.#file.close();
    await rm(this.#tmpPath, { force: true });
  }

  async #attempt(action: () => Promise<unknown>): Promise<void> {
    try {
      await action();
    } catch (error) {
      const reason = reasonOf(error);
      const { message } = error as Error;
      throw new StorageError(reason, `writing "${this.#tmpPath}" failed: ${message}. ${remedies[reason]}`, {
        cause: error,
      });
    }
  }
}

function damaged(what: string): StorageError {
  return new StorageError('corrupt', `${what}. ${remedies.corrupt}`);
}

/** A missing file counts as corruption, because the log refers to it. */
function unreadable(path: string, cause: Error): StorageError {
  const reason = (cause as { code?: string }).code === 'ENOENT' ? 'corrupt' : reasonOf(cause);
  return new StorageError(reason, `snapshot "${path}" cannot be read: ${cause.message}. ${remedies[reason]}`, {
    cause,
  });
}

async function readExactly(file: FileHandle, length: number, path: string): Promise<Buffer> {
  const target = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(target, filled, length - filled, null).catch((cause: Error) => {
      throw unreadable(path, cause);
    });
    if (bytesRead === 0) throw damaged(`snapshot "${path}" is truncated`);
    filled += bytesRead;
  }
  return target;
}

/**
 * Every format version keeps the header's checksum in the same place, which distinguishes a newer format from damage.
 */
function checkHeader(header: Buffer, meta: SnapshotMeta, path: string): void {
  if (header.equals(encodeHeader(meta))) return;
  const format = header.subarray(0, magic.length);
  if (format.equals(magic) || crc32(header.subarray(0, 20)) !== header.readUInt32LE(20))
    throw damaged(`snapshot "${path}" has a damaged header`);
  throw new StorageError(
    'format',
    `snapshot "${path}" has format ${format}, but this version of Trimast reads only ${magic}. ${remedies.format}`,
  );
}

/**
 * Yields the chunks in order, verifying each one first.
 *
 * @throws StorageError if the file is missing, unreadable, damaged or of an unknown format
 */
export async function* readSnapshot(path: string, meta: SnapshotMeta): AsyncGenerator<Buffer> {
  const file = await open(path, 'r').catch((cause: Error) => {
    throw unreadable(path, cause);
  });
  try {
    const header = await readExactly(file, headerBytes, path);
    checkHeader(header, meta, path);
    for (let chunks = 0; ; chunks++) {
      const head = await readExactly(file, 8, path);
      const [length, check] = [head.readUInt32LE(0), head.readUInt32LE(4)];
      if (length === 0) {
        if (check !== chunks)
          throw damaged(`snapshot "${path}" has ${chunks} chunks, but its end marker records ${check}`);
        return;
      }
      if (length > maxChunkBytes)
        throw damaged(`snapshot "${path}": chunk ${chunks} has an impossible length of ${length} bytes`);
      const chunk = await readExactly(file, length, path);
      if (crc32(chunk) !== check) throw damaged(`snapshot "${path}": chunk ${chunks} fails its checksum`);
      yield chunk;
    }
  } finally {
    await file.close();
  }
}

/**
 * Verifies all checksums of a snapshot. `pace` is awaited after each chunk, to limit the rate.
 *
 * @throws StorageError as {@link readSnapshot} does
 */
export async function verifySnapshot(
  path: string,
  meta: SnapshotMeta,
  pace: (bytes: number) => Promise<void> = async () => undefined,
): Promise<void> {
  for await (const chunk of readSnapshot(path, meta)) await pace(chunk.length);
}

/** Removes the complete and partially received snapshots that are older than `keep`. */
export async function removeOtherSnapshots(dir: string, keep: SnapshotMeta): Promise<void> {
  const kept = snapshotPath('', keep);
  for (const name of await readdir(dir)) {
    const found = /^snapshot-(\d+)-\d+(\.part)?$/.exec(name);
    if (name !== kept && found && Number(found[1]) < keep.index) await rm(join(dir, name), { force: true });
  }
}

/**
 * Removes unfinished files and snapshots that the log does not record. Partial transfers of newer snapshots are kept,
 * so that they can resume. Must run at startup, before any snapshot is written.
 */
export async function removeUnknownSnapshots(dir: string, known: SnapshotMeta): Promise<void> {
  await mkdir(dir, { recursive: true });
  for (const name of await readdir(dir)) {
    const part = /^snapshot-(\d+)-\d+\.part$/.exec(name);
    const mayGoOn = part !== null && Number(part[1]) > known.index;
    if (name.startsWith('snapshot-') && name !== snapshotPath('', known) && !mayGoOn)
      await rm(join(dir, name), { force: true });
  }
}
