/**
 * The blobs that one node keeps, on its disk:
 *
 *   uploads/ID              what arrives; removed when nothing has been added for an hour
 *   blobs/ALGORITHM/HH/HEX  a blob, by its digest; HH are the first two digits
 *   blobs/…/HEX.sums        its checksums (`block-sums.ts`)
 *   blobs/…/HEX.damaged     a file whose content has another digest; never served, removed at the next start
 *   blobs/epochs/           see `epoch-files.ts`
 *
 * A blob appears under its name only when all of it is on the disk and has that digest. What is read is checked block by block before it goes out.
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

/** An upload to which nothing was added for this long is given up. */
const uploadLifeMs = 3_600_000;
/** A blob that has just been asked to be kept is not removed: whoever asked writes that down now. */
export const pinMs = 60_000;
/** So much of the disk stays free for pods: below 15 % the node removes images, and evicts pods. */
const keptFreeShare = 0.2;
/** Space is looked at again after so many bytes of one upload. */
const spaceCheckBytes = 64 * 1024 * 1024;

const idPattern = /^[0-9a-f-]{36}$/;

export interface BlobFolderOptions {
  readonly folder: string;
  /** All blobs together. Absent: as many as fit beside the part of the disk that stays free. */
  readonly maxBytes?: number | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface StoredBlob {
  readonly digest: Digest;
  readonly sizeBytes: number;
  /** In a listing: the cluster had a record of it in the asking master's epoch. */
  readonly isKnown?: boolean;
}

export interface Space {
  readonly usedBytes: number;
  /** For more blobs. */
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

  /** @throws Error when the folder cannot be used */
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

  /** @throws RegistryError when there is no space */
  async begin(id: string): Promise<void> {
    await this.#mustHaveSpace(1);
    await this.#removeOldUploads();
    await (await open(this.#uploadFile(id), 'wx', 0o600)).close();
  }

  /** Where the next byte goes. @throws RegistryError BLOB_UPLOAD_UNKNOWN */
  async offset(id: string): Promise<number> {
    return this.#turns.run(id, async () => (await this.#upload(id)).sizeBytes);
  }

  /**
   * Adds what comes, and returns where the next byte goes. What has come before a failure stays, so that the client can go on there.
   *
   * `offset`: where the client believes that it goes on; absent: at the end. @throws RegistryError, or what reading throws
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
          // Read again from the disk when it goes on.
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
   * Makes the blob of the upload, which is over then, also when the digest is another one. A new file is marked as
   * known in `epoch`. @throws RegistryError DIGEST_INVALID
   */
  async commit(id: string, digest: Digest, epoch?: string): Promise<StoredBlob> {
    return this.#turns.run(id, async () => {
      const upload = await this.#upload(id);
      const file = this.#uploadFile(id);
      try {
        const found = await upload.digest(algorithmOf(digest));
        if (found !== digest)
          throw new RegistryError('DIGEST_INVALID', `what came has the digest ${found}, not ${digest}`);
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

  /** As {@link find}, and it will not be removed for the next minute. */
  async pin(digest: Digest): Promise<StoredBlob | undefined> {
    return this.#turns.run(digest, async () => {
      const found = await this.find(digest);
      if (found) await this.#touch(digest);
      return found;
    });
  }

  /**
   * From `start` up to `end`, which is not included. @throws RegistryError BLOB_UNKNOWN, also in the middle: the rest is damaged, and the blob is not here
   * any more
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
        if (!sums.isIntact(index, block)) throw new Error(`block ${index} of ${digest} reads differently each time`);
        const from = Math.max(0, start - index * blockBytes);
        yield block.subarray(from, Math.min(block.length, end - index * blockBytes));
      }
    } finally {
      await file.close();
    }
  }

  /** Reads all of it. @throws RegistryError BLOB_UNKNOWN when it is missing or damaged */
  async verify(digest: Digest): Promise<void> {
    const found = await this.find(digest);
    if (!found) throw unknown(digest);
    for await (const _ of this.read(digest, 0, found.sizeBytes));
  }

  /** False: somebody wants it just now. */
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

  /** The leader asks for this now and then: what was given up goes then, too. */
  async list(epoch?: string): Promise<StoredBlob[]> {
    await this.#removeOldUploads();
    const blobs: StoredBlob[] = [];
    for await (const { name, algorithm, sizeBytes } of this.#files()) {
      const digest = `${algorithm}:${name}`;
      if (isDigest(digest)) blobs.push({ digest, sizeBytes });
    }
    // Read last, so that a file that has just arrived has its mark.
    const known = epoch === undefined ? undefined : await this.epochs.known(epoch);
    return known ? blobs.map((blob) => ({ ...blob, isKnown: known.has(blob.digest) })) : blobs;
  }

  async #store(
    upload: string,
    digest: Digest,
    { sizeBytes, sums }: Upload,
    epoch: string | undefined,
  ): Promise<StoredBlob> {
    // A file that is here already is replaced, because it may be damaged. It keeps its marks.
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

  /** The checksums may be what is missing or damaged, so only the digest proves that a blob is damaged. */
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

  /** It is served no more; masters see that a copy is missing and make another one. */
  async #damaged(digest: Digest): Promise<RegistryError> {
    const path = this.#blobFile(digest);
    const found = await stat(path).catch(ifMissing);
    if (found) {
      this.#options.logger.error(
        { digest },
        'a blob of an image is damaged on this disk: another copy takes its place',
      );
      await rename(path, `${path}.damaged`).catch(ifMissing);
      this.#usedBytes -= found.size;
    }
    return unknown(digest);
  }

  async #upload(id: string): Promise<Upload> {
    const known = this.#uploads.get(id);
    if (known) return known;
    const upload = await Upload.open(this.#uploadFile(id));
    if (!upload) throw new RegistryError('BLOB_UPLOAD_UNKNOWN', 'this upload does not exist or is over: begin anew');
    this.#uploads.set(id, upload);
    return upload;
  }

  async #mustHaveSpace(bytes: number): Promise<void> {
    const { freeBytes } = await this.space();
    if (freeBytes >= bytes) return;
    throw new RegistryError('UNAVAILABLE', 'this node has no more space for images: delete some, or give it more', {
      status: 507,
    });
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
    if (!idPattern.test(id)) throw new RegistryError('BLOB_UPLOAD_UNKNOWN', 'this names no upload');
    return join(this.#uploadsFolder, id);
  }

  #blobFile(digest: Digest): string {
    const hex = hexOf(digest);
    return join(this.#options.folder, 'blobs', algorithmOf(digest), hex.slice(0, 2), hex);
  }
}

/** `offset`: where the next byte belongs. */
export function outOfOrder(offset: number): RegistryError {
  return new RegistryError('BLOB_UPLOAD_INVALID', `the next byte of this upload is number ${offset}`, {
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
