/**
 * An upload in progress, stored in one file. Its digest and checksums are computed as data arrives, or from the file
 * after a restart. The file is open only during use, because many uploads are abandoned.
 */
import { createHash, type Hash } from 'node:crypto';
import { type FileHandle, open } from 'node:fs/promises';
import { type Algorithm, type Digest, finish } from '../digest.ts';
import { BlockSums } from './block-sums.ts';

const readBytes = 1024 * 1024;
const writeBytes = 1024 * 1024;

export class Upload {
  readonly #path: string;
  readonly #sha256: Hash = createHash('sha256');
  readonly #sums = new BlockSums();

  private constructor(path: string) {
    this.#path = path;
  }

  /** Returns undefined if the file does not exist. */
  static async open(path: string): Promise<Upload | undefined> {
    const upload = new Upload(path);
    try {
      for await (const chunk of upload.#content()) upload.#take(chunk);
      return upload;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      return undefined;
    }
  }

  get sizeBytes(): number {
    return this.#sums.sizeBytes;
  }

  /** The encoded checksums. No data may be appended after reading this. */
  get sums(): Buffer {
    return this.#sums.encode();
  }

  /**
   * Appends all of `source`, calling `before` ahead of each write. Data received before the source fails is kept.
   *
   * @throws the error of `source` or `before`; or DiskError, after which this object must be discarded
   */
  async append(source: AsyncIterable<Buffer>, before: (bytes: number) => Promise<void>): Promise<void> {
    const file = await open(this.#path, 'r+');
    let waiting: Buffer[] = [];
    let waitingBytes = 0;
    const flush = async () => {
      const piece = Buffer.concat(waiting);
      waiting = [];
      waitingBytes = 0;
      if (piece.length === 0) return;
      await before(piece.length);
      await this.#write(file, piece);
    };
    try {
      // Batch the writes: the network delivers a few KiB at a time, and a write for each would dominate the cost.
      for await (const chunk of source) {
        waiting.push(chunk);
        waitingBytes += chunk.length;
        if (waitingBytes >= writeBytes) await flush();
      }
    } finally {
      await flush().finally(() => file.close());
    }
  }

  async digest(algorithm: Algorithm): Promise<Digest> {
    if (algorithm === 'sha256') return finish(algorithm, this.#sha256.copy());
    const hash = createHash(algorithm);
    for await (const chunk of this.#content()) hash.update(chunk);
    return finish(algorithm, hash);
  }

  async sync(): Promise<void> {
    const file = await open(this.#path, 'r+');
    try {
      await file.sync();
    } finally {
      await file.close();
    }
  }

  async #write(file: FileHandle, chunk: Buffer): Promise<void> {
    let written = 0;
    try {
      while (written < chunk.length) {
        const position = this.sizeBytes + written;
        written += (await file.write(chunk, written, chunk.length - written, position)).bytesWritten;
      }
    } catch (cause) {
      throw new DiskError((cause as Error).message, { cause });
    }
    this.#take(chunk);
  }

  #take(chunk: Buffer): void {
    this.#sha256.update(chunk);
    this.#sums.update(chunk);
  }

  async *#content(): AsyncGenerator<Buffer> {
    const file = await open(this.#path, 'r');
    try {
      for (let position = 0; ; ) {
        const buffer = Buffer.allocUnsafe(readBytes);
        const { bytesRead } = await file.read(buffer, 0, readBytes, position);
        if (bytesRead === 0) return;
        position += bytesRead;
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await file.close();
    }
  }
}

/** A write failed, so the file may contain part of a chunk that the digest does not include. */
export class DiskError extends Error {
  override readonly name = 'DiskError';
}
