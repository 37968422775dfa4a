/**
 * Stores backups in a directory. Each is written to a temporary file, synced and renamed. Only the owner may read the
 * files, because they hold every Secret.
 */
import { createReadStream } from 'node:fs';
import { open, readdir, rm, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { makeDirectory, renameDurably } from '../lib/fs/durable-file.ts';
import { BackupError } from './backup-error.ts';
import type { BackupTarget, StoredBackup } from './target.ts';

/** A temporary file that is unmodified for this long was left by a killed process. */
const abandonedMs = 3_600_000;

export class FolderTarget implements BackupTarget {
  readonly description: string;
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
    this.description = dir;
  }

  async write(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    await makeDirectory(this.#dir).catch(unavailable(this.#dir));
    await this.#removeAbandoned().catch(unavailable(this.#dir));
    const path = join(this.#dir, name);
    const temporary = `${path}.${process.pid}.tmp`;
    try {
      // Removes any existing entry and creates the file exclusively. This also runs as root in a directory that the
      // master can write to, so it must not follow a symbolic link there.
      await rm(temporary, { force: true });
      const file = await open(temporary, 'wx', 0o600);
      try {
        for await (const piece of content) await file.writeFile(piece);
        await file.sync();
      } finally {
        await file.close();
      }
      await renameDurably(temporary, path);
    } catch (error) {
      await rm(temporary, { force: true });
      if (error instanceof Error && 'syscall' in error) return unavailable(this.#dir)(error);
      throw error;
    }
  }

  async list(): Promise<StoredBackup[]> {
    const names = await readdir(this.#dir).catch((error: NodeJS.ErrnoException) =>
      error.code === 'ENOENT' ? [] : unavailable(this.#dir)(error),
    );
    const found: StoredBackup[] = [];
    for (const name of names.filter((one) => one.endsWith('.backup')).sort()) {
      const { size } = await stat(join(this.#dir, name)).catch(unavailable(this.#dir));
      found.push({ name, bytes: size });
    }
    return found;
  }

  async read(name: string): Promise<AsyncIterable<Uint8Array>> {
    return readBackupFile(join(this.#dir, name));
  }

  async remove(name: string): Promise<void> {
    await rm(join(this.#dir, name), { force: true }).catch(unavailable(this.#dir));
  }

  async freeBytes(): Promise<number> {
    const { bavail, bsize } = await statfs(this.#dir);
    return bavail * bsize;
  }

  async #removeAbandoned(): Promise<void> {
    for (const name of await readdir(this.#dir)) {
      if (!/^trimast-.*\.backup\.\d+\.tmp$/.test(name)) continue;
      // The writer may have renamed the file since the listing.
      const status = await stat(join(this.#dir, name)).catch(() => undefined);
      if (status && Date.now() - status.mtimeMs > abandonedMs) await rm(join(this.#dir, name), { force: true });
    }
  }
}

/** @throws BackupError not-found, unavailable */
export async function readBackupFile(path: string): Promise<AsyncIterable<Uint8Array>> {
  await stat(path).catch((cause: NodeJS.ErrnoException) => {
    throw new BackupError(
      cause.code === 'ENOENT' ? 'not-found' : 'unavailable',
      `cannot read ${path}: ${cause.message}`,
      { cause },
    );
  });
  return createReadStream(path, { highWaterMark: 1 << 20 });
}

function unavailable(dir: string): (cause: Error) => never {
  return (cause) => {
    throw new BackupError('unavailable', `the directory ${dir} cannot be used for backups: ${cause.message}`, {
      cause,
    });
  };
}
