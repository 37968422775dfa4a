/**
 * Writes audit events to a file as JSON lines. A full `audit.log` is rotated to `audit-<time>.log`, and a limited
 * number of rotated files is kept. Lines are written in order and in batches. Events that overflow the buffer are
 * dropped and counted.
 */

import { createWriteStream, fstatSync, type WriteStream } from 'node:fs';
import { mkdir, readdir, rename, stat, unlink } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { syncPath } from '../../lib/fs/durable-file.ts';
import type { Logger } from '../../lib/logger.ts';
import { auditErrors } from './metrics.ts';

export interface LogFileConfig {
  /** The log file, or `-` for standard output. */
  readonly path: string;
  /** The size in MiB at which the file is rotated. Default 100. */
  readonly maxSizeMb?: number | undefined;
  /** The number of rotated files to keep. Default 10. */
  readonly maxBackups?: number | undefined;
  /** A rotation deletes the rotated files that are older than this. Default: no age limit. */
  readonly maxAgeDays?: number | undefined;
}

const defaultSizeMb = 100;
const defaultBackups = 10;
/** The maximum total size of the lines that are waiting to be written. */
const maxBufferedBytes = 32 * 1024 * 1024;
const dayMs = 24 * 3600 * 1000;
const rotationTime = /^\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}Z$/;

export interface AuditSink {
  write(event: object): void;
  /**
   * Flushes the events written so far. The log file waits until they are written and, where possible, synced. The
   * webhook only starts sending. Never rejects: failures are logged and counted.
   */
  flush?(): Promise<void>;
  /** Writes the remaining events and closes the sink. */
  close(): Promise<void>;
}

export class AuditLogFile implements AuditSink {
  readonly #config: LogFileConfig;
  readonly #logger: Logger;
  #lines: string[] = [];
  #bufferedBytes = 0;
  #fileBytes = 0;
  #stream: WriteStream | NodeJS.WriteStream | undefined;
  #writing: Promise<void> | undefined;
  /**
   * The promise shared by the `flush` calls that wait for the next batch. It resolves after the attempt to write and
   * sync that batch, even if the attempt fails.
   */
  #synced: PromiseWithResolvers<void> | undefined;

  constructor(config: LogFileConfig, logger: Logger) {
    this.#config = config;
    this.#logger = logger;
  }

  write(event: object): void {
    const line = `${JSON.stringify(event)}\n`;
    if (this.#bufferedBytes + line.length > maxBufferedBytes) {
      auditErrors.with('log').add();
      return;
    }
    this.#lines.push(line);
    this.#bufferedBytes += line.length;
    this.#writing ??= this.#drain();
  }

  flush(): Promise<void> {
    this.#synced ??= Promise.withResolvers();
    this.#writing ??= this.#drain();
    return this.#synced.promise;
  }

  async close(): Promise<void> {
    await this.#writing;
    const stream = this.#stream;
    if (stream && stream !== process.stdout) await new Promise<void>((resolve) => stream.end(resolve));
  }

  async #drain(): Promise<void> {
    // Batches the events of one event loop turn.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#lines.length > 0 || this.#synced) {
      const [lines, synced] = [this.#lines, this.#synced];
      this.#synced = undefined;
      this.#lines = [];
      this.#bufferedBytes = 0;
      try {
        await this.#closeIfRemoved();
        await this.#append(lines);
        if (synced) await this.#sync();
      } catch (error) {
        auditErrors.with('log').add(lines.length);
        this.#logger.error({ error: String(error), lines: lines.length }, 'audit events could not be written');
        this.#stream = undefined;
      }
      synced?.resolve();
    }
    this.#writing = undefined;
  }

  /**
   * Closes the stream if another program, such as logrotate, has moved or deleted the file. The next write then opens
   * the path again.
   */
  async #closeIfRemoved(): Promise<void> {
    const stream = this.#stream as (WriteStream & { readonly fd: number }) | undefined;
    if (!stream || this.#config.path === '-') return;
    const present = await stat(this.#config.path).catch(() => undefined);
    if (present?.ino === fstatSync(stream.fd).ino) return;
    await new Promise<void>((resolve) => stream.end(resolve));
    this.#stream = undefined;
    this.#fileBytes = 0;
  }

  async #append(lines: readonly string[]): Promise<void> {
    const maxBytes = (this.#config.maxSizeMb ?? defaultSizeMb) * 1024 * 1024;
    let text = '';
    for (const line of lines) {
      const full = this.#fileBytes + Buffer.byteLength(text) + Buffer.byteLength(line) > maxBytes;
      if (full && this.#fileBytes + text.length > 0 && this.#config.path !== '-') {
        if (text !== '') await this.#send(text);
        text = '';
        await this.#rotate();
      }
      text += line;
    }
    await this.#send(text);
  }

  /**
   * Syncs the file and its directory, because the file may be new. Standard output, pipes and devices cannot be synced.
   * Never rejects: the lines are written, and a file system that cannot sync must not stop rotation.
   */
  async #sync(): Promise<void> {
    const { path } = this.#config;
    // Another program may have moved the file away.
    if (path === '-' || !(await stat(path).catch(() => undefined))?.isFile()) return;
    try {
      await syncPath(path);
      await syncPath(dirname(path));
    } catch (error) {
      auditErrors.with('log').add();
      this.#logger.error({ error: String(error), path }, 'audit log could not be synced; a power loss may lose events');
    }
  }

  async #send(text: string): Promise<void> {
    this.#stream ??= await this.#open();
    const stream = this.#stream;
    this.#fileBytes += Buffer.byteLength(text);
    await new Promise<void>((resolve, reject) => stream.write(text, (error) => (error ? reject(error) : resolve())));
  }

  async #open(): Promise<WriteStream | NodeJS.WriteStream> {
    const { path } = this.#config;
    if (path === '-') return process.stdout;
    await mkdir(dirname(path), { recursive: true });
    this.#fileBytes = await stat(path).then(
      ({ size }) => size,
      () => 0,
    );
    const stream = createWriteStream(path, { flags: 'a', mode: 0o600 });
    stream.on('error', (error) =>
      this.#logger.error({ error: String(error) }, 'could not open or write the audit log file'),
    );
    return stream;
  }

  async #rotate(): Promise<void> {
    const { path, maxBackups = defaultBackups, maxAgeDays } = this.#config;
    const old = this.#stream as WriteStream | undefined;
    if (old) await new Promise<void>((resolve) => old.end(resolve));
    this.#stream = undefined;
    await this.#sync();
    const extension = extname(path);
    const prefix = `${basename(path, extension)}-`;
    const folder = dirname(path);
    const when = new Date().toISOString().replaceAll(':', '-');
    await rename(path, join(folder, `${prefix}${when}${extension}`)).catch((error: NodeJS.ErrnoException) => {
      // A missing file is not an error: another program has already rotated it.
      if (error.code !== 'ENOENT') throw error;
    });
    this.#fileBytes = 0;
    const backups = (await readdir(folder))
      .filter((name) => name.startsWith(prefix) && name.endsWith(extension))
      .filter((name) => rotationTime.test(name.slice(prefix.length, name.length - extension.length)))
      .sort();
    const tooMany = backups.slice(0, Math.max(0, backups.length - maxBackups));
    const oldest = maxAgeDays === undefined ? undefined : Date.now() - maxAgeDays * dayMs;
    for (const name of backups) {
      const file = join(folder, name);
      const tooOld = oldest !== undefined && (await stat(file)).mtimeMs < oldest;
      if (tooOld || tooMany.includes(name)) await unlink(file);
    }
  }
}
