/**
 * The blobs that one node stores on its disk:
 *
 *   uploads/ID              an upload in progress; removed after an hour without new data
 *   blobs/ALGORITHM/HH/HEX  a blob, by its digest; HH are the first two digits
 *   blobs/…/HEX.sums        its checksums (`block-sums.ts`)
 *   blobs/…/HEX.damaged     a file that does not match its digest; never served, removed at the next start
 *   blobs/epochs/           see `epoch-files.ts`
 *
 * A blob appears under its name only when it is completely on disk and matches its digest. Each block is verified
 * before it is served.
 */
import { randomUUID } from 'node:crypto';
import {
  type FileHandle,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  statfs,
  utimes,
  writeFile,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { KeyedSemaphore } from '../../lib/async/keyed-semaphore.ts';
import type { Clock } from '../../lib/clock.ts';
import { syncPath } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';
import { algorithmOf, type Digest, hexOf, isDigest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import { blockBytes, decodeSums, type KnownSums } from './block-sums.ts';
import { EpochFiles, epochsFolder } from './epoch-files.ts';
import { DiskError, Upload } from './upload.ts';

/** An upload that receives no data for this long is deleted. */
const uploadLifeMs = 3_600_000;
/** A pinned blob is not removed for this long, which gives the caller time to record its reference. */
export const pinMs = 60_000;
/**
 * The fraction of the disk that is left free for pods. With less than 15 % free, the node removes images and evicts
 * pods.
 */
const keptFreeShare = 0.2;
/** Free space is rechecked each time an upload has grown by this many bytes. */
const spaceCheckBytes = 64 * 1024 * 1024;

const idPattern = /^[0-9a-f-]{36}$/;

export interface BlobFolderOptions {
  readonly folder: string;
  /** The size limit for all blobs together. The disk's free-space reserve applies in any case. */
  readonly maxBytes?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface StoredBlob {
  readonly digest: Digest;
  readonly sizeBytes: number;
  /**
   * Set only in a listing for an epoch: whether the blob is marked as known to the cluster in that epoch (see
   * `epoch-files.ts`).
   */
  readonly isKnown?: boolean;
}

export interface Space {
  readonly usedBytes: number;
  /** The space available for more blobs. */
  readonly freeBytes: number;
}

export class BlobFolder {
  readonly epochs: EpochFiles;
  readonly #options: BlobFolderOptions;
  readonly #uploads = new Map<string, Upload>();
  readonly #turns = new KeyedSemaphore();
  #usedBytes = 0;

  private constructor(options: BlobFolderOptions) {
    this.#options = options;
    this.epochs = new EpochFiles(join(options.folder, 'blobs'));
  }

  /** @throws Error if the directory cannot be used */
  static async open(options: BlobFolderOptions): Promise<BlobFolder> {
    const folder = new BlobFolder(options);
    await mkdir(folder.#uploadsFolder, { recursive: true, mode: 0o700 });
    await mkdir(join(options.folder, 'blobs'), { recursive: true, mode: 0o700 });
    await folder.#removeOldUploads();
    for await (const { name, path, sizeBytes } of folder.#files()) {
      if (name.endsWith('.damaged') || name.endsWith('.new')) await rm(path, { force: true });
      else folder.#usedBytes += sizeBytes;
    }
    return folder;
  }

  async space(): Promise<Space> {
    const { folder, maxBytes = Number.POSITIVE_INFINITY } = this.#options;
    const { bavail, blocks, bsize } = await statfs(folder);
    const onDisk = (bavail - blocks * keptFreeShare) * bsize;
    return {
      usedBytes: this.#usedBytes,
      freeBytes: Math.max(0, Math.floor(Math.min(onDisk, maxBytes - this.#usedBytes))),
    };
  }

  /**
   * Starts an empty upload, and deletes abandoned ones.
   *
   * @throws RegistryError if there is no space or the ID is invalid
   */
  async begin(id: string): Promise<void> {
    await this.#mustHaveSpace(1);
    await this.#removeOldUploads();
    await (await open(this.#uploadFile(id), 'wx', 0o600)).close();
  }

  /**
   * Returns the offset of the upload's next byte.
   *
   * @throws RegistryError BLOB_UPLOAD_UNKNOWN
   */
  async offset(id: string): Promise<number> {
    return this.#turns.run(id, async () => (await this.#upload(id)).sizeBytes);
  }

  /**
   * Appends `source` and returns the new offset. Data received before a failure is kept, so that the client can resume.
   * If `offset` is given, it must equal the upload's current size.
   *
   * @throws RegistryError, or the error of `source`
   */
  append(id: string, offset: number | undefined, source: AsyncIterable<Buffer>, signal?: AbortSignal): Promise<number> {
    return this.#turns.run(
      id,
      async () => {
        const upload = await this.#upload(id);
        if (offset !== undefined && offset !== upload.sizeBytes) throw outOfOrder(upload.sizeBytes);
        let nextCheck = upload.sizeBytes;
        try {
          await upload.append(source, async (bytes) => {
            if (upload.sizeBytes < nextCheck) return;
            await this.#mustHaveSpace(bytes);
            nextCheck = upload.sizeBytes + spaceCheckBytes;
          });
        } catch (error) {
          // Drop the cached state, so that a resumed upload is reloaded from disk.
          if (error instanceof DiskError) this.#uploads.delete(id);
          throw error;
        }
        return upload.sizeBytes;
      },
      signal,
    );
  }

  async cancel(id: string): Promise<void> {
    await this.#turns.run(id, async () => {
      await this.#upload(id);
      this.#uploads.delete(id);
      await rm(this.#uploadFile(id), { force: true });
    });
  }

  /**
   * Turns the upload into a blob. The upload ends even if the digest does not match. A new file is marked as known in
   * `epoch`.
   *
   * @throws RegistryError DIGEST_INVALID
   */
  async commit(id: string, digest: Digest, epoch?: string): Promise<StoredBlob> {
    return this.#turns.run(id, async () => {
      const upload = await this.#upload(id);
      const file = this.#uploadFile(id);
      try {
        const found = await upload.digest(algorithmOf(digest));
        if (found !== digest)
          throw new RegistryError('DIGEST_INVALID', `the uploaded data has the digest ${found}, not ${digest}`);
        await upload.sync();
        return await this.#turns.run(digest, () => this.#store(file, digest, upload, epoch));
      } finally {
        this.#uploads.delete(id);
        await rm(file, { force: true });
      }
    });
  }

  async find(digest: Digest): Promise<StoredBlob | undefined> {
    const found = await stat(this.#blobFile(digest)).catch(ifMissing);
    return found && { digest, sizeBytes: found.size };
  }

  /** Like {@link find}, and also protects the blob from removal for a minute. */
  async pin(digest: Digest): Promise<StoredBlob | undefined> {
    return this.#turns.run(digest, async () => {
      const found = await this.find(digest);
      if (found) await this.#touch(digest);
      return found;
    });
  }

  /**
   * Reads the range from `start` to `end` (exclusive).
   *
   * @throws RegistryError BLOB_UNKNOWN, even midway if a block is damaged; the blob is then no longer served
   */
  async *read(digest: Digest, start: number, end: number): AsyncGenerator<Buffer> {
    const path = this.#blobFile(digest);
    const file = await open(path, 'r').catch(ifMissing);
    if (!file) throw unknown(digest);
    try {
      let sums = await this.#sumsOf(file, path, digest);
      for (let index = Math.floor(start / blockBytes); index * blockBytes < end; index++) {
        const block = await readBlock(file, index, sums.sizeBytes);
        if (!sums.isIntact(index, block)) sums = await this.#renewSums(digest);
        if (!sums.isIntact(index, block))
          throw new Error(`block ${index} of ${digest} has different content each time it is read`);
        const from = Math.max(0, start - index * blockBytes);
        yield block.subarray(from, Math.min(block.length, end - index * blockBytes));
      }
    } finally {
      await file.close();
    }
  }

  /**
   * Reads the whole blob to check it.
   *
   * @throws RegistryError BLOB_UNKNOWN if it is missing or damaged
   */
  async verify(digest: Digest): Promise<void> {
    const found = await this.find(digest);
    if (!found) throw unknown(digest);
    for await (const _ of this.read(digest, 0, found.sizeBytes));
  }

  /**
   * Removes the blob if it exists. Returns false, and keeps the blob, if it was pinned or stored within the last
   * minute.
   */
  async remove(digest: Digest): Promise<boolean> {
    return this.#turns.run(digest, async () => {
      const path = this.#blobFile(digest);
      const found = await stat(path).catch(ifMissing);
      if (!found) return true;
      if (Math.abs(this.#options.clock.nowMs() - found.mtimeMs) < pinMs) return false;
      await rm(path, { force: true });
      await rm(`${path}.sums`, { force: true });
      await this.epochs.forget(digest);
      this.#usedBytes -= found.size;
      return true;
    });
  }

  /** Lists the blobs, and deletes abandoned uploads. The leader calls this periodically. */
  async list(epoch?: string): Promise<StoredBlob[]> {
    await this.#removeOldUploads();
    const blobs: StoredBlob[] = [];
    for await (const { name, algorithm, sizeBytes } of this.#files()) {
      const digest = `${algorithm}:${name}`;
      if (isDigest(digest)) blobs.push({ digest, sizeBytes });
    }
    // Read the epoch's list of known blobs last, so that it includes any blob that arrived during the listing.
    const known = epoch === undefined ? undefined : await this.epochs.known(epoch);
    return known ? blobs.map((blob) => ({ ...blob, isKnown: known.has(blob.digest) })) : blobs;
  }

  async #store(
    upload: string,
    digest: Digest,
    { sizeBytes, sums }: Upload,
    epoch: string | undefined,
  ): Promise<StoredBlob> {
    // An existing file is replaced, because it may be damaged. That does not change the epochs in which the blob is
    // known.
    const before = await this.find(digest);
    if (!before && epoch !== undefined) await this.epochs.markKnown(epoch, [digest]);
    const path = this.#blobFile(digest);
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeSums(path, sums);
    await this.#touchFile(upload);
    await rename(upload, path);
    for (const folder of [dirname(path), dirname(dirname(path)), dirname(dirname(dirname(path)))])
      await syncPath(folder);
    this.#usedBytes += sizeBytes - (before?.sizeBytes ?? 0);
    return { digest, sizeBytes };
  }

  #touch(digest: Digest): Promise<void> {
    return this.#touchFile(this.#blobFile(digest));
  }

  async #touchFile(path: string): Promise<void> {
    const now = new Date(this.#options.clock.nowMs());
    await utimes(path, now, now);
  }

  async #sumsOf(file: FileHandle, path: string, digest: Digest): Promise<KnownSums> {
    const bytes = await readFile(`${path}.sums`).catch(ifMissing);
    const sums = bytes && decodeSums(bytes);
    const { size } = await file.stat();
    return sums?.sizeBytes === size ? sums : this.#renewSums(digest);
  }

  /**
   * Verifies the blob against its digest and rewrites its checksums. A checksum mismatch alone does not prove that the
   * blob is damaged, because the checksum file may be the damaged one.
   */
  #renewSums(digest: Digest): Promise<KnownSums> {
    return this.#turns.run(digest, async () => {
      const path = this.#blobFile(digest);
      const content = await Upload.open(path);
      if (!content || (await content.digest(algorithmOf(digest))) !== digest) throw await this.#damaged(digest);
      const { sums } = content;
      await writeSums(path, sums);
      return decodeSums(sums)!;
    });
  }

  /** Stops serving the blob. The masters then notice the missing copy and create another. */
  async #damaged(digest: Digest): Promise<RegistryError> {
    const path = this.#blobFile(digest);
    const found = await stat(path).catch(ifMissing);
    if (found) {
      this.#options.logger.error({ digest }, 'an image blob is damaged on this disk and is no longer served from it');
      await rename(path, `${path}.damaged`).catch(ifMissing);
      this.#usedBytes -= found.size;
    }
    return unknown(digest);
  }

  async #upload(id: string): Promise<Upload> {
    const known = this.#uploads.get(id);
    if (known) return known;
    const upload = await Upload.open(this.#uploadFile(id));
    if (!upload)
      throw new RegistryError('BLOB_UPLOAD_UNKNOWN', 'this upload does not exist or has ended: start a new upload');
    this.#uploads.set(id, upload);
    return upload;
  }

  async #mustHaveSpace(bytes: number): Promise<void> {
    const { freeBytes } = await this.space();
    if (freeBytes >= bytes) return;
    throw new RegistryError(
      'UNAVAILABLE',
      'the node that receives this blob has no more space for images: delete unused images, or give the node more space',
      {
        status: 507,
      },
    );
  }

  async #removeOldUploads(): Promise<void> {
    const nowMs = this.#options.clock.nowMs();
    for (const id of await readdir(this.#uploadsFolder)) {
      const path = join(this.#uploadsFolder, id);
      const found = await stat(path).catch(ifMissing);
      if (!found || nowMs - found.mtimeMs < uploadLifeMs) continue;
      this.#uploads.delete(id);
      await rm(path, { force: true });
    }
  }

  async *#files(): AsyncGenerator<{ name: string; algorithm: string; path: string; sizeBytes: number }> {
    const root = join(this.#options.folder, 'blobs');
    for (const algorithm of (await readdir(root)).filter((name) => name !== epochsFolder))
      for (const part of await readdir(join(root, algorithm)))
        for (const name of await readdir(join(root, algorithm, part))) {
          const path = join(root, algorithm, part, name);
          const found = name.endsWith('.sums') ? undefined : await stat(path).catch(ifMissing);
          if (found) yield { name, algorithm, path, sizeBytes: found.size };
        }
  }

  get #uploadsFolder(): string {
    return join(this.#options.folder, 'uploads');
  }

  #uploadFile(id: string): string {
    if (!idPattern.test(id)) throw new RegistryError('BLOB_UPLOAD_UNKNOWN', 'this is not a valid upload ID');
    return join(this.#uploadsFolder, id);
  }

  #blobFile(digest: Digest): string {
    const hex = hexOf(digest);
    return join(this.#options.folder, 'blobs', algorithmOf(digest), hex.slice(0, 2), hex);
  }
}

/** Returns the error for a chunk at the wrong position. `offset` is the expected position. */
export function outOfOrder(offset: number): RegistryError {
  return new RegistryError('BLOB_UPLOAD_INVALID', `this upload must continue at offset ${offset}`, {
    status: 416,
    headers: { 'upload-offset': String(offset) },
  });
}

function unknown(digest: Digest): RegistryError {
  return new RegistryError('BLOB_UNKNOWN', `this node does not have ${digest}`);
}

async function readBlock(file: FileHandle, index: number, sizeBytes: number): Promise<Buffer> {
  const position = index * blockBytes;
  const block = Buffer.allocUnsafe(Math.min(blockBytes, sizeBytes - position));
  let filled = 0;
  while (filled < block.length) {
    const { bytesRead } = await file.read(block, filled, block.length - filled, position + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return block.subarray(0, filled);
}

async function writeSums(blobPath: string, sums: Buffer): Promise<void> {
  const next = `${blobPath}.${randomUUID()}.new`;
  await writeFile(next, sums, { flag: 'wx', mode: 0o600, flush: true });
  await rename(next, `${blobPath}.sums`);
}

function ifMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT') throw error;
}
