/**
 * A file that is written once, sequentially, while several readers follow it. It is unlinked, so it disappears when
 * this process exits. Readers do not get the last byte until the writer confirms that the content is valid.
 */
import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { readFile } from '../sharing/read-file.ts';

export class GrowingFile {
  readonly sizeBytes: number;
  readonly #file: FileHandle;
  #written = 0;
  #isWhole = false;
  #failure: Error | undefined;
  #changed = Promise.withResolvers<void>();

  private constructor(file: FileHandle, sizeBytes: number) {
    this.#file = file;
    this.sizeBytes = sizeBytes;
  }

  static async create(folder: string, sizeBytes: number): Promise<GrowingFile> {
    const path = join(folder, randomUUID());
    const file = await open(path, 'wx+', 0o600);
    await unlink(path);
    return new GrowingFile(file, sizeBytes);
  }

  get writtenBytes(): number {
    return this.#written;
  }

  /** Readers see the chunk only once all of it is written. */
  async append(piece: Buffer): Promise<void> {
    for (let done = 0; done < piece.length; ) {
      const { bytesWritten } = await this.#file.write(piece, done, piece.length - done, this.#written + done);
      done += bytesWritten;
    }
    this.#written += piece.length;
    this.#notify();
  }

  /** Marks the content as complete and verified. */
  finish(): void {
    this.#isWhole = true;
    this.#notify();
  }

  /** Makes readers throw the error once they have read all the data that is available. */
  fail(error: Error): void {
    this.#failure = error;
    this.#notify();
  }

  /**
   * Reads a range, waiting for data that has not been written yet.
   *
   * @throws the error passed to {@link fail}
   */
  async *read(start: number, end: number, memory?: Buffer): AsyncGenerator<Buffer> {
    for (let at = start; at < end; ) {
      const readable = Math.min(end, this.#isWhole ? this.#written : Math.min(this.#written, this.sizeBytes - 1));
      if (at < readable) {
        for await (const piece of readFile(this.#file, at, readable, memory)) {
          at += piece.length;
          yield piece;
        }
      } else {
        if (this.#failure) throw this.#failure;
        await this.#changed.promise;
      }
    }
  }

  async close(): Promise<void> {
    await this.#file.close();
  }

  #notify(): void {
    const { resolve } = this.#changed;
    this.#changed = Promise.withResolvers<void>();
    resolve();
  }
}
