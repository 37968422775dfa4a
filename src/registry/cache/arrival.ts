/**
 * Downloads one blob from its upstream registry, and streams it to all nodes that request it meanwhile. A failed
 * attempt is resumed at its last offset, for up to three attempts. The digest is verified before any reader gets the
 * last byte.
 */
import { createHash, type Hash } from 'node:crypto';
import type { Logger } from '../../lib/logger.ts';
import type { Blob } from '../sharing/blob.ts';
import type { SourceAnswer } from '../sharing/download.ts';
import { GrowingFile } from './growing-file.ts';

const maxAttempts = 3;
/** Network chunks are written to disk in batches of this size. */
const batchBytes = 1024 * 1024;

export interface ArrivalOptions {
  readonly digest: string;
  /**
   * Fetches the blob starting at `offset`.
   *
   * @throws Error if it is currently unavailable
   */
  readonly fetch: (offset: number, signal: AbortSignal) => Promise<SourceAnswer>;
  /** The directory for the temporary file. */
  readonly folder: string;
  readonly logger: Logger;
}

export class Arrival {
  readonly #options: ArrivalOptions;
  readonly #abort = new AbortController();
  readonly #begun = Promise.withResolvers<GrowingFile | undefined>();
  #file: GrowingFile | undefined;
  /** Resolves when the download ends: true if it is complete and matches its digest. */
  readonly ended: Promise<boolean>;

  constructor(options: ArrivalOptions) {
    this.#options = options;
    this.ended = this.#run();
  }

  /**
   * Resolves to the blob once the registry has responded, or to undefined if every attempt to start the download
   * failed.
   */
  async blob(): Promise<Omit<Blob, 'close'> | undefined> {
    const file = await this.#begun.promise;
    return file && { sizeBytes: file.sizeBytes, read: (start, end, memory) => file.read(start, end, memory) };
  }

  /** Aborts the download and closes the file. Call this once there are no readers. Idempotent. */
  async stop(): Promise<void> {
    this.#abort.abort();
    await this.ended;
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  async #run(): Promise<boolean> {
    const { digest, logger } = this.#options;
    let isWhole = false;
    try {
      isWhole = await this.#receive();
      if (isWhole) this.#file?.finish();
      else this.#file?.fail(new Error(`cannot download the rest of ${digest}`));
    } catch (error) {
      if (!this.#abort.signal.aborted) logger.warn({ err: error, digest }, 'cannot download an image blob');
      this.#file?.fail(error as Error);
    }
    this.#begun.resolve(undefined);
    return isWhole;
  }

  /**
   * Returns false if the blob could not be downloaded completely. Throws if it is aborted or its digest does not match.
   */
  async #receive(): Promise<boolean> {
    const { digest, fetch, logger } = this.#options;
    const { signal } = this.#abort;
    const hash = createHash('sha256');
    for (let attempt = 1; attempt <= maxAttempts && !signal.aborted; attempt++) {
      try {
        const { sizeBytes, body } = await fetch(this.#file?.writtenBytes ?? 0, signal);
        this.#file ??= await GrowingFile.create(this.#options.folder, sizeBytes);
        if (this.#file.sizeBytes !== sizeBytes)
          throw new Error(
            `the registry reports a size of ${sizeBytes} bytes, but reported ${this.#file.sizeBytes} earlier`,
          );
        this.#begun.resolve(this.#file);
        await this.#take(this.#file, body, hash);
        if (this.#file.writtenBytes === sizeBytes) break;
        throw new Error(`the download ended after ${this.#file.writtenBytes} of ${sizeBytes} bytes`);
      } catch (error) {
        if (signal.aborted) throw error;
        logger.info(
          { digest, attempt, reason: (error as Error).message },
          'an attempt to download a blob from another registry failed',
        );
      }
    }
    signal.throwIfAborted();
    if (!this.#file || this.#file.writtenBytes < this.#file.sizeBytes) return false;
    if (`sha256:${hash.digest('hex')}` !== digest)
      throw new Error('the downloaded data has a different digest than the one requested');
    return true;
  }

  async #take(file: GrowingFile, body: AsyncIterable<Buffer>, hash: Hash): Promise<void> {
    const write = async (piece: Buffer) => {
      const written = file.append(piece);
      hash.update(piece);
      await written;
    };
    let batch: Buffer | undefined;
    let bytes = 0;
    const flush = async () => {
      if (batch && bytes > 0) await write(batch.subarray(0, bytes));
      bytes = 0;
    };
    try {
      for await (const piece of body) {
        if (piece.length > file.sizeBytes - file.writtenBytes - bytes)
          throw new Error(`the registry sent more than the ${file.sizeBytes} bytes that it announced`);
        batch ??= Buffer.allocUnsafe(batchBytes);
        for (let at = 0; at < piece.length; ) {
          const copied = piece.copy(batch, bytes, at);
          at += copied;
          bytes += copied;
          // Write a full batch at once, because readers may be waiting for it.
          if (bytes === batchBytes) await flush();
        }
      }
    } finally {
      await flush();
    }
  }
}
