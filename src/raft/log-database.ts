/**
 * The adapter to RocksDB: the only module that uses the binding. Keys and values are bytes, and every write is atomic
 * and synced.
 *  Threads that open the same path share one database. The first open and the last close block their thread for several
 *  fsyncs; other opens and closes do no I/O.
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Binding from '@harperfast/rocksdb-js';

export interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** A change without a value deletes the key. */
export interface Change {
  readonly key: Buffer;
  readonly value?: Buffer;
}

const options = {
  encoding: 'binary',
  keyEncoding: 'binary',
  // Compression would gain little: entries are deleted soon, and large batches of commands arrive compressed.
  compression: 'none',
  // The log storage caches recent entries itself, and the scrubber must read the files.
  noBlockCache: true,
  bloomFilterBitsPerKey: 0,
  parallelismThreads: 1,
  // Spare write buffers keep writes going on a slow disk, where a flush takes several fsyncs and a write takes only
  // one.
  writeBufferSize: 4 << 20,
  maxWriteBufferNumber: 6,
  // Keeps no flushed write buffers for conflict detection, which a single writer does not need. The value is 1 because
  // the binding treats 0 as the maximum.
  maxWriteBufferSizeToMaintain: 1,
  maxLogFileSize: 1 << 20,
  infoLogLevel: 2,
} as const;

const minimalOptionsFile = `[Version]
rocksdb_version=9.7.4
options_file_version=1.1
[DBOptions]
[CFOptions "default"]
compression=kNoCompression
`;

let binding: typeof Binding | undefined;

/** Loads the binding on first use, so that importing this module loads no native code. */
export function loadBinding(): typeof Binding {
  if (binding) return binding;
  binding = createRequire(import.meta.url)('@harperfast/rocksdb-js') as typeof Binding;
  // All acknowledged writes are synced, so the process need not flush on exit.
  binding.RocksDatabase.config({ shutdownOnExit: false, occValidation: 'serial' });
  return binding;
}

/**
 * Takes an exclusive lock across processes and threads. Returns the release function, or undefined if the lock is held.
 */
export function tryLockFile(path: string): (() => void) | undefined {
  const { tryFileLock, fileLockRelease } = loadBinding();
  const token = tryFileLock(path);
  return token === 0 ? undefined : () => fileLockRelease(token);
}

/** An open RocksDB database. Its errors pass through unchanged; `reasonOf` in log-storage.ts classifies them. */
export class LogDatabase {
  readonly #db: Binding.RocksDatabase;

  /** Opens the database, creating it if necessary. */
  constructor(path: string) {
    const { RocksDatabase } = loadBinding();
    try {
      this.#db = RocksDatabase.open(path, options);
    } catch (error) {
      if (!/persisted column family options/.test((error as Error).message)) throw error;
      // Replaces the unreadable options files with a minimal one. The binding requires such a file, although it only
      // repeats the options above, and every open writes a new one.
      for (const name of readdirSync(path)) if (name.startsWith('OPTIONS-')) rmSync(join(path, name));
      writeFileSync(join(path, 'OPTIONS-000001'), minimalOptionsFile);
      this.#db = RocksDatabase.open(path, options);
    }
  }

  /**
   * Returns false if another handle in this process has claimed the database. RocksDB's own lock excludes only other
   * processes.
   */
  claim(): boolean {
    return this.#db.tryLock(Buffer.from('owner'));
  }

  /** Reads on the thread pool. */
  async getMany(keys: Buffer[]): Promise<(Buffer | undefined)[]> {
    return await this.#db.getManyBinary(keys);
  }

  /** Returns at most `limit` rows with `start` <= key < `end`, in order. Their buffers stay valid after later reads. */
  range(start: Buffer, end: Buffer, limit: number): Row[] {
    const rows: Row[] = [];
    for (const { key, value } of this.#db.getRange({ start, end, asyncIO: false })) {
      if (rows.push({ key: key as Buffer, value }) >= limit) break;
    }
    return rows;
  }

  /** All rows, in order. */
  rows(): Iterable<Row> {
    return this.#db.getRange({ asyncIO: false }) as Iterable<Row>;
  }

  /** Applies the changes in order, and returns when they are durable: one fsync. */
  write(changes: readonly Change[]): void {
    const transaction = new (loadBinding().Transaction)(this.#db.store, { disableSnapshot: true });
    for (const { key, value } of changes) {
      if (value) transaction.putSync(key, value);
      else transaction.removeSync(key);
    }
    // `transactionSync` is avoided, because it returns normally when the transaction was aborted.
    transaction.commitSync();
    this.#db.syncWalSync();
  }

  close(): void {
    this.#db.close();
  }
}
