/**
 * Appends batches to a file on the node, and confirms each once it is synced. A failed write is rolled back, and an
 * incomplete last line left by a kill is truncated before the next batch.
 */
import { constants } from 'node:fs';
import { type FileHandle, mkdir, open, rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { LogRecord } from '../../record.ts';
import { JsonEvents } from '../event/json-events.ts';
import { type LogOutput, OutputError } from '../output.ts';
import { type FileConfig, fileDefaults } from './config.ts';

const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDWR } = constants;
const tailBytes = 64 * 1024;

export class FileOutput implements LogOutput {
  readonly #path: string;
  readonly #maxBytes: number;
  readonly #maxFiles: number;
  readonly #events = new JsonEvents();
  #file: FileHandle | undefined;
  #length = 0;
  #last: Promise<unknown> = Promise.resolve();

  constructor({ path, maxBytes = fileDefaults.maxBytes, maxFiles = fileDefaults.maxFiles }: FileConfig) {
    this.#path = path;
    this.#maxBytes = maxBytes;
    this.#maxFiles = maxFiles;
  }

  /** Batches are written one at a time. */
  send(records: readonly LogRecord[], _batchId: string, signal: AbortSignal): Promise<void> {
    const sent = this.#last.then(async () => {
      if (signal.aborted) throw this.#failure(signal.reason);
      await this.#append(this.#events.lines(records));
    });
    this.#last = sent.catch(() => undefined);
    return sent;
  }

  async close(): Promise<void> {
    await this.#last;
    await this.#file?.close();
    this.#file = undefined;
  }

  async #append(lines: Buffer): Promise<void> {
    try {
      this.#file ??= await this.#open();
      if (this.#length > 0 && this.#length + lines.length > this.#maxBytes) await this.#rotate(this.#file);
      const file = this.#file;
      for (let at = 0; at < lines.length; )
        at += (await file.write(lines, at, lines.length - at, this.#length + at)).bytesWritten;
      await file.datasync();
      this.#length += lines.length;
    } catch (error) {
      // Roll back the partial batch. The next batch reopens the file.
      const file = this.#file;
      this.#file = undefined;
      await file?.truncate(this.#length).catch(() => undefined);
      await file?.close().catch(() => undefined);
      throw this.#failure(error);
    }
  }

  async #open(): Promise<FileHandle> {
    await mkdir(dirname(this.#path), { recursive: true, mode: 0o750 });
    // O_NOFOLLOW refuses a symlink at this path. O_NONBLOCK keeps a FIFO from blocking the call, so that the check
    // below can refuse it.
    const file = await open(this.#path, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0o640);
    try {
      const stats = await file.stat();
      if (!stats.isFile()) throw new Error('the path is not a regular file');
      this.#length = await endOfLines(file, stats.size);
      await file.truncate(this.#length);
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async #rotate(full: FileHandle): Promise<void> {
    if (this.#maxFiles === 1) await full.truncate(0);
    for (let number = this.#maxFiles - 1; number >= 1; number--) {
      const from = number === 1 ? this.#path : `${this.#path}.${number - 1}`;
      await rename(from, `${this.#path}.${number}`).catch((error: NodeJS.ErrnoException) => {
        if (error.code !== 'ENOENT') throw error;
      });
    }
    this.#file = undefined;
    await full.close();
    this.#file = await this.#open();
  }

  #failure(error: unknown): OutputError {
    const message = `file ${this.#path}: ${(error as Error).message}`;
    return new OutputError(message, { isTemporary: true, cause: error });
  }
}

/** Returns the offset after the last complete line. */
async function endOfLines(file: FileHandle, size: number): Promise<number> {
  const buffer = Buffer.allocUnsafe(tailBytes);
  for (let end = size; end > 0; ) {
    const start = Math.max(0, end - tailBytes);
    const { bytesRead } = await file.read(buffer, 0, end - start, start);
    const at = buffer.subarray(0, bytesRead).lastIndexOf('\n');
    if (at >= 0) return start + at + 1;
    end = start;
  }
  return 0;
}
