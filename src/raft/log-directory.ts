/**
 * The location of the database in the log directory, and the conversion between the two layouts. The records, JOURNAL
 * and TAIL are the same in both.
 *
 * ```
 * layout 1   RocksDB's files are in the directory itself. Trimast up to 0.2.0 uses it, with RocksDB 9.
 * layout 2   They are in db/. CURRENT names MANIFEST-000000, the guard.
 * ```
 *
 * RocksDB 9 reports newer tables as corruption, and those Trimast versions then discard the data, so they must never
 * see such a table. They find the guard instead: a manifest that makes them stop with our message and change nothing.
 *
 * CURRENT alone determines the layout. It is replaced atomically once everything it refers to is durable, so a crash at
 * any point of a conversion leaves one complete log.
 */
import { closeSync, existsSync, linkSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { encodeManifest, encodeWal, imageManifestName, imageWalName } from './database-image.ts';
import { LogDatabase, type Row, tryLockFile } from './log-database.ts';
import { reasonOf, StorageError } from './log-storage.ts';
import { syncFolder } from './snapshot-file.ts';

const guardName = 'MANIFEST-000000';
const guardMessage =
  '(This log is intact, but a newer Trimast wrote it. Start that version. To go back from an unfinished upgrade, ' +
  'first run "trimast downgrade-log DATA_DIRECTORY" with that version.)';
const dataFile = /^(\d+\.(sst|log)|MANIFEST-(?!000000$)\d+)$/;
const auxiliaryFile = /^(IDENTITY|OPTIONS-.*|LOG(\.old\..*)?)$/;

/** Contents by file name. */
type Files = Record<string, string | Uint8Array | Iterable<Buffer>>;
type Layout = 1 | 2 | 'none';

export function databasePath(dir: string): string {
  return join(dir, 'db');
}

/** Holds a log directory open for exclusive use. */
export class LogDirectory {
  readonly db: LogDatabase;
  readonly #dir: string;
  #layout: Layout;
  /**
   * Releases the layout lock. The lock is held while db/ is not the authoritative database, so that no other process
   * removes db/.
   */
  #unlock: (() => void) | undefined;

  /**
   * Opens or creates the log. Until {@link upgrade}, the data files of a layout 1 log stay unchanged, and `db` is a
   * temporary copy of them.
   */
  constructor(dir: string) {
    this.#dir = dir;
    this.#unlock = lockLayout(dir);
    try {
      this.#layout = readLayout(dir);
      this.db = this.#layout === 1 ? openCopy(dir) : new LogDatabase(databasePath(dir));
      if (!this.db.claim()) {
        this.db.close();
        throw new StorageError('in-use', 'this process has it open');
      }
    } catch (error) {
      this.#release();
      throw error;
    }
    if (this.#layout === 2) this.#release();
  }

  /** Converts to layout 2, which makes `db` the authoritative database. */
  async upgrade(): Promise<void> {
    const dir = this.#dir;
    const found = this.#layout;
    // The layout is set before the switch: even if the switch fails, CURRENT may name the guard, so `close` must keep
    // db/.
    this.#layout = 2;
    if (found !== 2) await switchTo(dir, guardName, { [guardName]: encodeManifest(guardMessage) });
    // Sync before removing the layout 1 files: an earlier process may have died between renaming CURRENT and syncing.
    else if (dataFiles(dir).length > 0) await syncFolder(dir);
    if (found === 'none') await syncFolder(dirname(dir));
    removeLayout1(dir);
    this.#release();
  }

  /** Converts to layout 1. Nothing may be written during or after the call. */
  async downgrade(): Promise<void> {
    if (this.#layout !== 2) return;
    const dir = this.#dir;
    this.#unlock = lockLayout(dir);
    await syncFolder(dir);
    removeLayout1(dir);
    try {
      await switchTo(dir, imageManifestName, imageOf(this.db.rows()));
    } catch (error) {
      // Remove the partial copy, which may be filling the disk.
      if (readLayout(dir) === 2) removeLayout1(dir);
      throw error;
    }
    this.#layout = 1;
    rmSync(join(dir, guardName), { force: true });
  }

  close(): void {
    try {
      this.db.close();
      if (this.#layout === 1 && this.#unlock) removeDatabase(this.#dir);
    } finally {
      this.#release();
    }
  }

  #release(): void {
    this.#unlock?.();
    this.#unlock = undefined;
  }
}

/**
 * Replaces `dir` with a complete, durable log directory. It is not atomic. It needs only two rounds of concurrent
 * fsyncs, whereas creating, filling and closing a database takes about twenty sequential ones.
 */
export async function writeLogDirectory(dir: string, rows: Iterable<Row>, otherFiles: Files): Promise<void> {
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(databasePath(dir), { recursive: true });
  await Promise.all([
    writeFiles(databasePath(dir), { ...imageOf(rows), CURRENT: `${imageManifestName}\n` }),
    writeFiles(dir, { ...otherFiles, [guardName]: encodeManifest(guardMessage), CURRENT: `${guardName}\n` }),
  ]);
}

function readLayout(dir: string): Layout {
  const current = join(dir, 'CURRENT');
  if (!existsSync(current)) {
    if (dataFiles(dir).every((name) => name.startsWith('MANIFEST-'))) return 'none';
    throw new StorageError('corrupt', 'the file CURRENT is missing');
  }
  const name = readFileSync(current, 'latin1').trimEnd();
  if (dataFiles(dir).includes(name)) return 1;
  if (name !== guardName) throw new StorageError('corrupt', 'the file CURRENT does not name an existing manifest');
  if (readdirSync(dir).includes('db') && readdirSync(databasePath(dir)).includes('CURRENT')) return 2;
  throw new StorageError('corrupt', 'the file db/CURRENT is missing');
}

/**
 * Opens a copy of a layout 1 database. The copy consists of hard links, which is safe because RocksDB writes only to
 * files that it creates. Linking LOCK makes this process and an older version exclude each other.
 */
function openCopy(dir: string): LogDatabase {
  const path = databasePath(dir);
  removeDatabase(dir);
  mkdirSync(path);
  closeSync(openSync(join(dir, 'LOCK'), 'a'));
  const names = dataFiles(dir);
  // Detects whether another process added or removed files after they were listed. RocksDB's lock is taken only when
  // the copy is opened.
  const checkUnchanged = () => {
    if (dataFiles(dir).join() !== names.join()) throw new StorageError('in-use', 'another process is writing to it');
  };
  let db: LogDatabase | undefined;
  try {
    for (const name of ['LOCK', 'CURRENT', ...names]) linkSync(join(dir, name), join(path, name));
    db = new LogDatabase(path);
    checkUnchanged();
    return db;
  } catch (error) {
    db?.close();
    removeDatabase(dir);
    if (reasonOf(error) !== 'in-use') checkUnchanged();
    throw error;
  }
}

function lockLayout(dir: string): () => void {
  const unlock = tryLockFile(join(dir, 'LAYOUT.lock'));
  if (!unlock) throw new StorageError('in-use', 'another process or thread has it open');
  return unlock;
}

function imageOf(rows: Iterable<Row>): Files {
  return { [imageManifestName]: encodeManifest(), [imageWalName]: encodeWal(rows) };
}

async function switchTo(dir: string, manifestName: string, files: Files): Promise<void> {
  await writeFiles(dir, { ...files, 'CURRENT.next': `${manifestName}\n` });
  await rename(join(dir, 'CURRENT.next'), join(dir, 'CURRENT'));
  await syncFolder(dir);
}

async function writeFiles(dir: string, files: Files): Promise<void> {
  const writes = Object.entries(files).map(([name, content]) => writeFile(join(dir, name), content, { flush: true }));
  for (const result of await Promise.allSettled(writes)) if (result.status === 'rejected') throw result.reason;
  await syncFolder(dir);
}

function dataFiles(dir: string): string[] {
  return readdirSync(dir)
    .filter((name) => dataFile.test(name))
    .sort();
}

function removeLayout1(dir: string): void {
  for (const name of readdirSync(dir)) if (dataFile.test(name) || auxiliaryFile.test(name)) rmSync(join(dir, name));
}

function removeDatabase(dir: string): void {
  rmSync(databasePath(dir), { recursive: true, force: true });
}
