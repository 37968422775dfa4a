/**
 * Stores events that have no log file (journal entries, audit events, Kubernetes Events and events from other agents)
 * on disk until every pipeline has sent them. The directory has a container's layout, so the same reader, positions and
 * limits apply.
 */
import { type FileHandle, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { KeptFiles } from '../kept-files.ts';
import type { LogRecord } from '../record.ts';
import { spoolLines } from './spooled-record.ts';

const maxFileBytes = 10 * 1024 * 1024;
const currentName = '0.log';

export class Spool {
  readonly folder: string;
  readonly #files: Pick<KeptFiles, 'mayDelete'>;
  #file: FileHandle | undefined;
  #bytes = 0;
  #last: Promise<void> = Promise.resolve();

  constructor(folder: string, files: Pick<KeptFiles, 'mayDelete'>) {
    this.folder = folder;
    this.#files = files;
  }

  /**
   * Resolves when the records are synced.
   *
   * @throws Error from the disk, in which case none of them may be assumed stored
   */
  add(records: readonly LogRecord[]): Promise<void> {
    const added = this.#last.then(() => this.#write(records));
    this.#last = added.catch(() => undefined);
    return added;
  }

  async close(): Promise<void> {
    await this.#last;
    await this.#file?.close();
    this.#file = undefined;
  }

  async #write(records: readonly LogRecord[]): Promise<void> {
    this.#file ??= await this.#open();
    if (this.#bytes >= maxFileBytes) await this.#rotate();
    const writtenAt = new Date().toISOString();
    const text = Buffer.from(records.map((record) => spoolLines(record, writtenAt)).join(''));
    try {
      // Unlike `write`, `appendFile` writes everything or throws.
      await this.#file.appendFile(text);
      await this.#file.datasync();
    } catch (error) {
      // Close the file. Reopening it for the next write terminates a line that a full disk has truncated.
      await this.#file.close().catch(() => undefined);
      this.#file = undefined;
      throw error;
    }
    this.#bytes += text.length;
  }

  async #open(): Promise<FileHandle> {
    await mkdir(this.folder, { recursive: true, mode: 0o700 });
    const file = await open(join(this.folder, currentName), 'a+', 0o600);
    try {
      const { size } = await file.stat();
      const { buffer, bytesRead } = await file.read(Buffer.alloc(1), 0, 1, Math.max(0, size - 1));
      // Terminate a partial line left by a kill or a full disk, so that the next line is not appended to it.
      if (bytesRead === 1 && buffer[0] !== 0x0a) await file.write('\n');
      this.#bytes = size;
      return file;
    } catch (error) {
      await file.close();
      throw error;
    }
  }

  async #rotate(): Promise<void> {
    const time = new Date().toISOString().replace(/\D/g, '');
    await this.#file?.close();
    this.#file = undefined;
    await rename(
      join(this.folder, currentName),
      join(this.folder, `${currentName}.${time.slice(0, 8)}-${time.slice(8)}`),
    );
    this.#file = await this.#open();
    await this.tidy();
  }

  /** Deletes rotated files that have been sent. `KeptFiles` deletes the others later. */
  async tidy(): Promise<void> {
    const names = await readdir(this.folder).catch(() => []);
    for (const name of names) {
      const path = join(this.folder, name);
      if (name !== currentName && (await this.#files.mayDelete(path))) await rm(path, { force: true });
    }
  }
}
