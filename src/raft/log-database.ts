/**
 * The adapter to RocksDB: the only module that uses the binding. Keys and values are bytes, and every write is atomic
 * and synced.
 *
 * Threads that open the same path share one database. The first open and the last close block their thread for
 * several fsyncs; the others do no I/O.
 */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as Binding from '@harperfast/rocksdb-js';

export interface Row {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** Without a value the key is deleted. */
export interface Change {
  readonly key: Buffer;
  readonly value?: Buffer;
}

const options = {
  encoding: 'binary',
  keyEncoding: 'binary',
  // Entries are deleted soon, and large batches of commands arrive compressed.
  compression: 'none',
  // Recent entries are cached above, and the scrubber must read the files.
  noBlockCache: true,
  bloomFilterBitsPerKey: 0,
  parallelismThreads: 1,
  // A flush takes several fsyncs and a write takes one, so a slow disk needs spare buffers.
  writeBufferSize: 4 << 20,
  maxWriteBufferNumber: 6,
  // One writer has no conflicts to look for. The binding reads 0 as "the most".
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

/** Loads on first use, so that importing this module brings no machine code into a process. */
export function loadBinding(): typeof Binding {
  if (binding) return binding;
  binding = createRequire(import.meta.url)('@harperfast/rocksdb-js') as typeof Binding;
  // Everything acknowledged is synced, so an exit has nothing to wait for.
  binding.RocksDatabase.config({ shutdownOnExit: false, occValidation: 'serial' });
  return binding;
}

/** An exclusive lock among processes and threads. Returns its release, or undefined when it is taken. */
export function tryLockFile(path: string): (() => void) | undefined {
  const { tryFileLock, fileLockRelease } = loadBinding();
  const token = tryFileLock(path);
  return token === 0 ? undefined : () => fileLockRelease(token);
}

/** All methods throw RocksDB's errors; `reasonOf` in log-storage.ts classifies them. */
export class LogDatabase {
  readonly #db: Binding.RocksDatabase;

  /** Opens or creates. */
  constructor(path: string) {
    const { RocksDatabase } = loadBinding();
    try {
      this.#db = RocksDatabase.open(path, options);
    } catch (error) {
      if (!/persisted column family options/.test((error as Error).message)) throw error;
      // The binding insists on an options file, though it only repeats the options above. Every open writes a new one.
      for (const name of readdirSync(path)) if (name.startsWith('OPTIONS-')) rmSync(join(path, name));
      writeFileSync(join(path, 'OPTIONS-000001'), minimalOptionsFile);
      this.#db = RocksDatabase.open(path, options);
    }
  }

  /** False: another open handle in this process has claimed it. RocksDB's own lock excludes only other processes. */
  claim(): boolean {
    return this.#db.tryLock(Buffer.from('owner'));
  }

  /** Reads files on a thread of the pool. */
  async getMany(keys: Buffer[]): Promise<(Buffer | undefined)[]> {
    return await this.#db.getManyBinary(keys);
  }

  /** At most `limit` rows with `start` <= key < `end`, in order. They stay valid after later reads. */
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
    // Not `transactionSync`: it returns normally when the transaction was aborted.
    transaction.commitSync();
    this.#db.syncWalSync();
  }

  close(): void {
    this.#db.close();
  }
}
