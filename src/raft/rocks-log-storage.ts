/**
 * The Raft log in RocksDB. Recent entries and all terms are also in memory, so that replication and apply normally read
 * no disk. Writes go to a separate thread (log-writer.ts). log-directory.ts describes the files.
 *
 * Format, version 3 (key -> value; numbers big-endian in keys, little-endian in values; "sealed" is u32 CRC-32 of the
 * rest, then JSON):
 *
 * ```
 * "v"              sealed {"version":3}
 * "i"              sealed {"clusterId":"...","memberId":1}    the log's owner
 * "h"              u48 term, u48 vote, u48 commit, u32 CRC-32 of the 18 bytes before
 * "j"              u48 epoch of the journal, u32 CRC-32 of it
 * "f"              sealed {"index":N}    entries up to N are erased from all files; absent if never erased
 * "s"              sealed {"snapshot":{index, term, configuration},"cut":{index, term}}
 * "e" u64 index    a pack of entries as in entry-codec.ts, the first of which has this index
 * ```
 *
 * A pack is valid up to the start of the next one, so overwritten entries may remain at its end. For example, writing
 * 1..9 and then 4..5 in a later term stores "e1" 1..9 and "e4" 4..5, and the log ends at 5. Packs that start at or
 * after the overwrite are deleted in the same batch. The latest writes may be only in the journal (log-journal.ts),
 * which is replayed into RocksDB on open.
 *
 * Version 2 has no journal. Version 1 has "1" at "v", unsealed records and one record per entry; it is rewritten on
 * open.
 *
 * Invariants: entries are contiguous from cut index + 1; the recorded snapshot's file exists; cut index <= snapshot
 * index; the log reaches its tail mark (tail-mark.ts). Each `write` is one journal record or one RocksDB batch, with
 * one sync.
 */
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { assert } from '../lib/assert.ts';
import { entryBytes, limitBytes } from './core/log.ts';
import type { Entry, HardState, SnapshotMeta } from './core/types.ts';
import { decodeEntryV1, decodePack, encodedBytes, encodePack, packErrorReason } from './entry-codec.ts';
import type { Change, LogDatabase, Row } from './log-database.ts';
import { LogDirectory } from './log-directory.ts';
import type { JobOperation, LogJob } from './log-job.ts';
import {
  type LogStorage,
  type LogWrite,
  type MemberIdentity,
  reasonOf,
  remedies,
  StorageError,
  type StorageErrorReason,
} from './log-storage.ts';
import { finishRenewal, LogWriter, recoverJournal, removeJournal, removeRemains, takeNext } from './log-writer.ts';
import { decodeTailMark, encodeTailMark, type TailMark } from './tail-mark.ts';
import { TermRuns } from './term-runs.ts';

export const logFormatVersion = 3;
/**
 * The limit on the recent entries kept in memory, in bytes of commands and headers. The newest entry is kept even if it
 * alone exceeds the limit.
 */
const cacheLimitBytes = 4 << 20;
/**
 * The maximum size of a pack with several entries, so that reading one entry does not read much more than that entry.
 */
const packLimitBytes = 256 << 10;
/** The number of packs fetched per database read. */
const readPacks = 8;
const scanRows = 1000;
const inUseRetryMs = 50;
/**
 * How long to wait for the log's lock when reopening it after an erase. A CLI command that tries to open a running
 * member's log holds the lock briefly.
 */
const reopenTimeoutMs = 5_000;

interface SnapshotRecord {
  readonly snapshot: SnapshotMeta;
  readonly cut: SnapshotMeta;
}

interface HeldJob {
  readonly job: LogJob;
  readonly done: (number: number) => void;
  readonly sinceMs: number;
}

export interface RocksLogStorageOptions {
  /** Overrides the writer thread's entry file in bundles. */
  readonly writerUrl?: URL | undefined;
  /** Called if a write fails. By default the error is thrown uncaught, which terminates the thread. */
  readonly onError?: ((error: Error) => void) | undefined;
  /** How long to wait for another process to release the log, in case it is exiting. Default 0. */
  readonly inUseTimeoutMs?: number | undefined;
  /**
   * Forbids writes through the LogStorage methods, and leaves a log written by an older version in its existing
   * directory layout. Opening still replays the journal.
   */
  readonly isReadOnly?: boolean | undefined;
}

const entryKey = (index: number): Buffer => {
  const key = Buffer.allocUnsafe(9);
  key[0] = 0x65;
  key.writeUInt32BE(index / 2 ** 32, 1);
  key.writeUInt32BE(index >>> 0, 5);
  return key;
};
const entryIndex = (key: Buffer): number => key.readUInt32BE(1) * 2 ** 32 + key.readUInt32BE(5);

function packNumbers(numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(numbers.length * 6 + 4);
  let at = 0;
  for (const value of numbers) at = bytes.writeUIntLE(value, at, 6);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, at)), at);
  return bytes;
}

function seal(value: unknown): Buffer {
  const json = Buffer.from(JSON.stringify(value));
  const head = Buffer.alloc(4);
  head.writeUInt32LE(crc32(json));
  return Buffer.concat([head, json]);
}

/** Splits entries into packs of at most {@link packLimitBytes}. A larger entry gets a pack of its own. */
function inPacks(entries: readonly Entry[]): (readonly Entry[])[] {
  const packs: (readonly Entry[])[] = [];
  let begin = 0;
  let bytes = 0;
  for (let position = 0; position < entries.length; position++) {
    const more = encodedBytes(entries[position]!);
    if (position > begin && bytes + more > packLimitBytes) {
      packs.push(entries.slice(begin, position));
      begin = position;
      bytes = 0;
    }
    bytes += more;
  }
  if (begin === 0) return entries.length > 0 ? [entries] : [];
  packs.push(entries.slice(begin));
  return packs;
}

export class RocksLogStorage implements LogStorage {
  #directory!: LogDirectory;
  readonly #dir: string;
  readonly #identity: MemberIdentity;
  readonly #options: RocksLogStorageOptions;
  #writer!: LogWriter;
  /** The preloaded writer for the next database. */
  #nextWriter: LogWriter | undefined;
  /** The jobs held back while the log moves to a new database; undefined at other times. */
  #held: HeldJob[] | undefined;
  #renewal = Promise.resolve();
  /** True from the start of a move to a new database (log-renewal.ts) until the old database is removed. */
  #isRenewing = false;
  #erasedTo = 0;
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  #snapshot: SnapshotMeta = { index: 0, term: 0 };
  /** The index of the last compacted entry. */
  #cut = 0;
  #last = 0;
  #terms = new TermRuns(0, 0);
  /** First indexes of the packs on disk, ascending. */
  #packs: number[] = [];
  /** First indexes of packs that may be in the journal only, with the number of the job that wrote them. */
  #journaled: { readonly first: number; readonly job: number }[] = [];
  #epoch = 0;
  /** The most recent entries, ending at `#last`. */
  #cache: Entry[] = [];
  #cacheBytes = 0;
  #hasFailed = false;

  private constructor(dir: string, identity: MemberIdentity, options: RocksLogStorageOptions) {
    this.#dir = dir;
    this.#identity = identity;
    this.#options = options;
  }

  /**
   * Opens or creates the log.
   *
   * @throws StorageError if the log cannot be opened, for example because it is damaged, in use or belongs to another
   * cluster or member
   */
  static async open(
    dir: string,
    identity: MemberIdentity,
    options: RocksLogStorageOptions = {},
  ): Promise<RocksLogStorage> {
    finishRenewal(dir);
    mkdirSync(dir, { recursive: true });
    const storage = new RocksLogStorage(dir, identity, options);
    await storage.#open(options.inUseTimeoutMs ?? 0);
    try {
      await removeRemains(dir);
      await storage.#load(identity);
      if (!options.isReadOnly) await storage.#directory.upgrade();
    } catch (error) {
      storage.#hasFailed = true;
      storage.#closeDirectory();
      if (error instanceof StorageError) throw error;
      throw storage.#error(reasonOf(error), `it cannot be opened: ${(error as Error).message}`, { cause: error });
    }
    storage.#writer = storage.#loadWriter();
    // Jobs wait in the mailbox until the thread is ready.
    void storage.#writer.open({ epoch: storage.#epoch });
    return storage;
  }

  get #db(): LogDatabase {
    return this.#directory.db;
  }

  #loadWriter(): LogWriter {
    return new LogWriter({
      dir: this.#dir,
      tailPath: this.#tailPath,
      journalPath: this.#journalPath,
      workerUrl: this.#options.writerUrl,
      onError: (error) => this.#fail(error),
    });
  }

  #fail(error: Error): void {
    this.#hasFailed = true;
    if (!this.#options.onError) throw error;
    this.#options.onError(error);
  }

  hardState(): HardState {
    return this.#hardState;
  }

  firstIndex(): number {
    return this.#cut + 1;
  }

  lastIndex(): number {
    return this.#last;
  }

  term(index: number): number | undefined {
    return index < this.#cut || index > this.#last ? undefined : this.#terms.term(index);
  }

  snapshot(): SnapshotMeta {
    return this.#snapshot;
  }

  entries(low: number, high: number, maxBytes: number): readonly Entry[] {
    const cacheFirst = this.#last - this.#cache.length + 1;
    if (low >= cacheFirst) return limitBytes(this.#cache.slice(low - cacheFirst, high - cacheFirst), maxBytes);
    // Entries older than the cache are always in RocksDB, because the journal is much smaller than the cache.
    return limitBytes(this.#read(low, Math.min(high, cacheFirst, low + scanRows), maxBytes), maxBytes);
  }

  write({ hardState, snapshot, entries = [], sync, nonBlocking }: LogWrite, done: () => void): void {
    const operations: JobOperation[] = [];
    const hard = hardState ?? this.#hardState;
    const first = entries[0]?.index;
    const lastAfter = entries.at(-1) ?? snapshot ?? this.#lastEntry();
    const untouched = snapshot?.index ?? (first === undefined ? this.#last : first - 1);
    // A write that shortens the log first lowers the tail mark. That mark is synced before the batch, so it must use
    // the hard state that is already on disk.
    if (untouched < this.#last)
      operations.push({ type: 'lower', value: this.#mark(this.#hardState, this.#edge(untouched)) });
    if (hardState)
      operations.push({
        type: 'put',
        key: Buffer.from('h'),
        value: packNumbers([hardState.term, hardState.vote, hardState.commit]),
      });
    const from = snapshot ? 0 : (first ?? Number.POSITIVE_INFINITY);
    for (let at = this.#packs.length - 1; at >= 0 && this.#packs[at]! >= from; at--)
      operations.push({ type: 'delete', key: entryKey(this.#packs[at]!) });
    if (snapshot) operations.push(snapshotOperation({ snapshot, cut: { index: snapshot.index, term: snapshot.term } }));
    const packs = inPacks(entries);
    for (const pack of packs) operations.push({ type: 'put-entries', key: entryKey(pack[0]!.index), entries: pack });
    if (sync) operations.push({ type: 'raise', value: this.#mark(hard, lastAfter, snapshot?.index) });
    this.#submit({ sync, nonBlocking, operations }, (job) => {
      if (hardState) this.#hardState = hardState;
      if (snapshot) this.#resetTo(snapshot, snapshot);
      for (const pack of packs) {
        this.#append(pack);
        this.#journaled.push({ first: pack[0]!.index, job });
      }
      this.#forgetSettled();
      done();
    });
  }

  compact(snapshot: SnapshotMeta, cutIndex: number, done: () => void = () => undefined): void {
    const cut = Math.max(this.#cut, Math.min(cutIndex, snapshot.index));
    const cutTerm = this.term(cut);
    if (cutTerm === undefined || snapshot.index < this.#snapshot.index) {
      done();
      return;
    }
    const operations: JobOperation[] = [snapshotOperation({ snapshot, cut: { index: cut, term: cutTerm } })];
    let gone = 0;
    while (gone < this.#packs.length && (this.#packs[gone + 1] ?? this.#last + 1) <= cut + 1)
      operations.push({ type: 'delete', key: entryKey(this.#packs[gone++]!) });
    this.#packs.splice(0, gone);
    this.#snapshot = snapshot;
    this.#cut = cut;
    this.#terms.cutTo(cut);
    const keep = this.#last - cut;
    if (this.#cache.length > keep) this.#dropOldest(this.#cache.length - keep);
    operations.push({ type: 'raise', value: this.#mark(this.#hardState, this.#lastEntry()) });
    this.#submit({ sync: true, operations }, () => done());
  }

  prepareErase(): boolean {
    this.#nextWriter ??= this.#loadWriter();
    return this.#nextWriter.isLoaded;
  }

  erase(index: number, done: () => void): boolean {
    assert(index <= this.#cut, 'only compacted entries can be erased', { index, cut: this.#cut });
    // Refuses unless the cache holds the whole remaining log, because only the cache is readable while the databases
    // are swapped.
    if (this.#isRenewing || this.#last - this.#cache.length > this.#cut) return false;
    this.#held = [];
    this.#isRenewing = true;
    const renewed = () => {
      this.#isRenewing = false;
      done();
    };
    this.#renewal = this.#renew(index).then(renewed, (error: Error) => this.#fail(error));
    return true;
  }

  erasedTo(): number {
    return this.#erasedTo;
  }

  pendingSinceMs(): number | undefined {
    return this.#held?.[0]?.sinceMs ?? this.#writer.pendingSinceMs();
  }

  /** Returns the first index of each stored pack, for the scrubber. */
  packs(): readonly number[] {
    return this.#packs.slice();
  }

  /**
   * Reads a pack asynchronously and verifies it. Resolves with its size, or 0 if it is not in RocksDB yet, has been
   * removed, or the log is moving to a new database.
   *
   * @throws StorageError if the pack is damaged, missing or unreadable
   */
  async verifyPack(first: number): Promise<number> {
    if (this.#held) return 0;
    const key = entryKey(first);
    this.#forgetSettled();
    const journaled = this.#journaled.some((pack) => pack.first === first);
    const db = this.#db;
    const isReplaced = () => this.#held !== undefined || this.#db !== db;
    const [bytes] = await db.getMany([key]).catch((error: Error) => {
      if (isReplaced()) return [];
      throw this.#error(reasonOf(error), `entries from ${first} on cannot be read: ${error.message}`, { cause: error });
    });
    if (isReplaced()) return 0;
    if (bytes) this.#decode(bytes, first);
    else if (this.#packs.includes(first) && !journaled)
      throw this.#error('corrupt', `entries from ${first} on are missing`);
    return bytes?.length ?? 0;
  }

  /** With `downgrade`, converts the log to the layout that older versions read. */
  async close({ downgrade = false }: { readonly downgrade?: boolean | undefined } = {}): Promise<void> {
    await this.#renewal;
    await Promise.all([this.#writer.close(), this.#nextWriter?.discard()]);
    try {
      if (downgrade && !this.#hasFailed) await this.#directory.downgrade();
    } finally {
      this.#closeDirectory();
    }
  }

  #closeDirectory(): void {
    try {
      this.#directory.close();
    } catch (error) {
      // Ignores the error after an earlier failure, because RocksDB repeats that failure on close.
      if (!this.#hasFailed) throw error;
    }
  }

  #submit(job: LogJob, done: (number: number) => void): void {
    assert(!this.#options.isReadOnly, 'cannot write to a read-only log');
    if (this.#held) this.#held.push({ job, done, sinceMs: performance.now() });
    else this.#writer.submit(job, done);
  }

  /**
   * Copies the current log into a new database. Writes are held back meanwhile, so only compaction can change the log.
   */
  async #renew(index: number): Promise<void> {
    const packs = inPacks(this.#cache.slice());
    const put = (key: string, value: Buffer): JobOperation => ({ type: 'put', key: Buffer.from(key), value });
    const { term, vote, commit } = this.#hardState;
    const operations: JobOperation[] = [
      put('v', seal({ version: logFormatVersion })),
      put('i', seal(this.#identity)),
      put('h', packNumbers([term, vote, commit])),
      put('f', seal({ index })),
      snapshotOperation({ snapshot: this.#snapshot, cut: this.#edge(this.#cut) }),
    ];
    for (const pack of packs) operations.push({ type: 'put-entries', key: entryKey(pack[0]!.index), entries: pack });
    const mark = this.#mark(this.#hardState, this.#lastEntry());
    this.#packs = packs.map((pack) => pack[0]!.index);
    this.#journaled = [];
    // This close does no I/O. The writer threads perform the last close and the first open, which sync, so this thread
    // never waits for the disk.
    this.#directory.close();
    // If the writer failed, this waits forever: the writer has already reported its error, and the renewal must not
    // continue.
    if (!(await this.#writer.close({ job: { sync: true, operations }, mark }))) return await new Promise(() => {});
    await takeNext(this.#dir);
    this.#epoch = 0;
    this.#writer = this.#nextWriter ?? this.#loadWriter();
    this.#nextWriter = undefined;
    await this.#writer.open({ epoch: this.#epoch });
    await this.#open(reopenTimeoutMs);
    const held = this.#held!;
    this.#held = undefined;
    for (const { job, done } of held) this.#writer.submit(job, done);
    await removeRemains(this.#dir);
    this.#erasedTo = index;
  }

  get #tailPath(): string {
    return join(this.#dir, 'TAIL');
  }

  get #journalPath(): string {
    return join(this.#dir, 'JOURNAL');
  }

  #forgetSettled(): void {
    const { settled } = this.#writer;
    const kept = this.#journaled.findIndex(({ job }) => job > settled);
    if (kept !== 0) this.#journaled.splice(0, kept < 0 ? this.#journaled.length : kept);
  }

  #lastEntry(): SnapshotMeta {
    return { index: this.#last, term: this.#terms.term(this.#last)! };
  }

  /** Returns the index and term of the entry at `index`, clamped to the range of the log. */
  #edge(index: number): SnapshotMeta {
    const at = Math.max(this.#cut, Math.min(index, this.#last));
    return { index: at, term: this.#terms.term(at)! };
  }

  #mark({ term, vote }: HardState, last: SnapshotMeta, snapshotIndex = this.#snapshot.index): Buffer {
    return encodeTailMark({ index: last.index, indexTerm: last.term, term, vote, snapshotIndex });
  }

  #error(
    reason: StorageErrorReason,
    what: string,
    details: { cause?: unknown; found?: MemberIdentity } = {},
  ): StorageError {
    return new StorageError(reason, `Raft log in "${this.#dir}": ${what}. ${remedies[reason]}`, details);
  }

  #resetTo(snapshot: SnapshotMeta, cut: SnapshotMeta): void {
    this.#snapshot = snapshot;
    this.#cut = cut.index;
    this.#last = cut.index;
    this.#terms = new TermRuns(cut.index, cut.term);
    this.#packs = [];
    this.#cache = [];
    this.#cacheBytes = 0;
  }

  /** Adds one pack to the in-memory state. */
  #append(entries: readonly Entry[]): void {
    const first = entries[0]!.index;
    while (this.#packs.length > 0 && this.#packs.at(-1)! >= first) this.#packs.pop();
    this.#packs.push(first);
    if (first <= this.#last) {
      const dropped = this.#cache.splice(Math.max(0, this.#cache.length - (this.#last - first + 1)));
      for (const entry of dropped) this.#cacheBytes -= entryBytes(entry);
      this.#terms.truncateFrom(first);
    }
    for (const entry of entries) {
      if (entry.index <= this.#cut) continue;
      this.#cache.push(entry);
      this.#cacheBytes += entryBytes(entry);
      this.#terms.add(entry.index, entry.term);
    }
    this.#last = Math.max(this.#cut, entries.at(-1)!.index);
    let excess = 0;
    for (let bytes = this.#cacheBytes; bytes > cacheLimitBytes && excess < this.#cache.length - 1; excess++)
      bytes -= entryBytes(this.#cache[excess]!);
    if (excess > 0) this.#dropOldest(excess);
  }

  #dropOldest(count: number): void {
    for (const entry of this.#cache.splice(0, count)) this.#cacheBytes -= entryBytes(entry);
  }

  #query(gte: Buffer, lt: Buffer, limit: number): Row[] {
    try {
      return this.#db.range(gte, lt, limit);
    } catch (error) {
      throw this.#error(reasonOf(error), `entries cannot be read: ${(error as Error).message}`, { cause: error });
    }
  }

  /** Reads about `maxBytes` of entries from RocksDB, and at least one entry. */
  #read(low: number, high: number, maxBytes: number): Entry[] {
    const entries: Entry[] = [];
    let position = this.#packs.findLastIndex((first) => first <= low);
    if (position < 0) throw this.#error('corrupt', `entry ${low} is missing`);
    for (let next = low, bytes = 0; next < high && bytes < maxBytes; ) {
      const rows = this.#query(entryKey(this.#packs[position]!), entryKey(high), readPacks);
      if (rows.length === 0) throw this.#error('corrupt', `entry ${next} is missing`);
      for (let at = 0; at < rows.length && next < high; at++, position++) {
        const first = entryIndex(rows[at]!.key);
        if (first !== this.#packs[position]) throw this.#error('corrupt', `entry ${next} is missing`);
        const end = Math.min(high, this.#packs[position + 1] ?? this.#last + 1);
        for (const entry of this.#decode(rows[at]!.value, first)) {
          if (entry.index !== next || next >= end) continue;
          entries.push(entry);
          bytes += entryBytes(entry);
          next++;
        }
        if (next < end) throw this.#error('corrupt', `entry ${next} is missing`);
      }
    }
    return entries;
  }

  #decode(bytes: Buffer, first: number): Entry[] {
    try {
      const entries = decodePack(bytes);
      const wrong = entries.findIndex(({ index }, position) => index !== first + position);
      if (wrong < 0 && entries.length > 0) return entries;
      throw new Error(
        wrong < 0
          ? 'the batch of entries is empty'
          : `found index ${entries[wrong]!.index} instead of ${first + wrong}`,
      );
    } catch (error) {
      throw this.#error(
        packErrorReason(error),
        `entries from ${first} on cannot be read: ${(error as Error).message}`,
        {
          cause: error,
        },
      );
    }
  }

  #unseal(bytes: Buffer, what: string): unknown {
    if (bytes.length < 4 || crc32(bytes.subarray(4)) !== bytes.readUInt32LE(0))
      throw this.#error('corrupt', `the ${what} fails its checksum`);
    return JSON.parse(bytes.subarray(4).toString());
  }

  #unpackNumbers(bytes: Buffer, count: number, what: string): number[] {
    if (bytes.length !== count * 6 + 4 || crc32(bytes.subarray(0, count * 6)) !== bytes.readUInt32LE(count * 6))
      throw this.#error('corrupt', `the ${what} fails its checksum`);
    return Array.from({ length: count }, (_, position) => bytes.readUIntLE(position * 6, 6));
  }

  /**
   * Retries while the log is in use. A killed process holds RocksDB's lock until its last thread exits, which may wait
   * for a disk write.
   */
  async #open(inUseTimeoutMs: number): Promise<void> {
    for (const deadlineMs = performance.now() + inUseTimeoutMs; ; ) {
      try {
        this.#directory = new LogDirectory(this.#dir);
        return;
      } catch (error) {
        const reason = reasonOf(error);
        if (reason !== 'in-use' || performance.now() >= deadlineMs)
          throw this.#error(reason, `it cannot be opened: ${(error as Error).message}`, { cause: error });
      }
      await new Promise((resolve) => setTimeout(resolve, inUseRetryMs));
    }
  }

  async #load(identity: MemberIdentity): Promise<void> {
    const [version, owner, epoch, anyHard, anySnapshot] = await this.#records('v', 'i', 'j', 'h', 's');
    const mark = this.#readMark();
    if (!version) {
      if (owner || epoch || anyHard || anySnapshot || (mark && mark.index + mark.term > 0))
        throw this.#error('corrupt', 'its format version is missing, although it holds other data');
      removeJournal(this.#journalPath);
      this.#db.write([sealedRow('v', { version: logFormatVersion }), sealedRow('i', identity)]);
      return;
    }
    const isV1 = version.toString() === '1';
    const known = isV1 ? 1 : (this.#unseal(version, 'format version') as { version: number }).version;
    if (known < 1 || known > logFormatVersion)
      throw this.#error(
        'format',
        `it has format version ${known}, but this version of Trimast reads only versions 1 to ${logFormatVersion}`,
      );
    if (!owner) throw this.#error('corrupt', 'the record of its cluster ID and member ID is missing');
    const found = (isV1 ? JSON.parse(owner.toString()) : this.#unseal(owner, "owner's record")) as MemberIdentity;
    if (found.clusterId !== identity.clusterId || found.memberId !== identity.memberId)
      throw this.#error(
        'identity',
        `it belongs to member ${found.memberId} of cluster "${found.clusterId}", ` +
          `not to member ${identity.memberId} of cluster "${identity.clusterId}"`,
        { found },
      );
    if (known < 3) this.#beginJournal(isV1);
    else this.#recoverJournal(epoch);
    const [hard, snapshot, erased] = await this.#records('h', 's', 'f');
    if (erased) this.#erasedTo = (this.#unseal(erased, 'record of the last erased index') as { index: number }).index;
    if (hard) {
      const [term, vote, commit] = this.#unpackNumbers(hard, 3, 'hard state') as [number, number, number];
      this.#hardState = { term, vote, commit };
    }
    if (snapshot) {
      const record = isV1
        ? this.#snapshotRecordV1(snapshot)
        : (this.#unseal(snapshot, 'snapshot record') as SnapshotRecord);
      this.#resetTo(record.snapshot, record.cut);
    }
    if (isV1) this.#upgradeFromV1(identity);
    else this.#loadEntries();
    if (mark) this.#check(mark);
    if (this.#hardState.commit > this.#last)
      throw this.#error('corrupt', `it ends at entry ${this.#last}, but entry ${this.#hardState.commit} was committed`);
  }

  async #records(...keys: string[]): Promise<(Buffer | undefined)[]> {
    return await this.#db.getMany(keys.map((key) => Buffer.from(key))).catch((error: Error) => {
      throw this.#error(reasonOf(error), `its records cannot be read: ${error.message}`, { cause: error });
    });
  }

  #recoverJournal(epoch: Buffer | undefined): void {
    const [recorded] = epoch ? this.#unpackNumbers(epoch, 1, 'record of the journal epoch') : [0];
    try {
      const recovered = recoverJournal(this.#journalPath, recorded!);
      if (recovered.changes.length > 0) this.#db.write(recovered.changes);
      this.#epoch = recovered.epoch;
    } catch (error) {
      throw this.#error(reasonOf(error), `its journal cannot be replayed: ${(error as Error).message}`, {
        cause: error,
      });
    }
  }

  #readMark(): TailMark | undefined {
    try {
      return decodeTailMark(readFileSync(this.#tailPath));
    } catch (error) {
      if ((error as { code?: string }).code === 'ENOENT') return undefined;
      throw this.#error(reasonOf(error), `its TAIL file cannot be read: ${(error as Error).message}`, { cause: error });
    }
  }

  #check({ index, indexTerm, term, vote, snapshotIndex }: TailMark): void {
    const own = this.#hardState;
    if (this.#last < index)
      throw this.#error(
        'corrupt',
        `it ends at entry ${this.#last}, but entry ${index} was synced and acknowledged: its journal or write-ahead log is damaged`,
      );
    const found = this.term(index);
    if (found !== undefined && found < indexTerm)
      throw this.#error(
        'corrupt',
        `entry ${index} has term ${found}, but an entry of term ${indexTerm} was synced at that index`,
      );
    if (own.term < term || (own.term === term && vote !== 0 && own.vote !== vote))
      throw this.#error(
        'corrupt',
        `it holds term ${own.term} and vote ${own.vote}, but term ${term} and vote ${vote} were synced`,
      );
    if (this.#snapshot.index < snapshotIndex)
      throw this.#error(
        'corrupt',
        `it refers to the snapshot at index ${this.#snapshot.index}, but the one at index ${snapshotIndex} was synced`,
      );
  }

  /** Reads every entry once, to build the term index and the cache and to detect damage at startup. */
  #loadEntries(): void {
    for (let from = 0; ; ) {
      const rows = this.#query(entryKey(from), entryKey(2 ** 48), readPacks);
      if (rows.length === 0) return;
      for (const { key, value } of rows) {
        const first = entryIndex(key);
        if (first > this.#last + 1) throw this.#error('corrupt', `entry ${this.#last + 1} is missing`);
        const entries = this.#decode(value, first);
        from = first + 1;
        this.#append(entries);
      }
    }
  }

  // --- earlier versions ---

  /**
   * Removes any stray journal. For a version 2 log, it also raises the format version, so that a version 2 reader,
   * which would ignore the journal, refuses this log.
   */
  #beginJournal(isV1: boolean): void {
    removeJournal(this.#journalPath);
    if (!isV1) this.#db.write([sealedRow('v', { version: logFormatVersion })]);
  }

  #snapshotRecordV1(bytes: Buffer): SnapshotRecord {
    const numbers = this.#unpackNumbers(bytes, 4, 'snapshot record') as [number, number, number, number];
    return { snapshot: { index: numbers[0], term: numbers[1] }, cut: { index: numbers[2], term: numbers[3] } };
  }

  /** Rewrites a version 1 log in one batch, so a crash leaves either version 1 or the current version. */
  #upgradeFromV1(identity: MemberIdentity): void {
    const changes: Change[] = [];
    for (;;) {
      const rows = this.#query(entryKey(this.#last + 1), entryKey(2 ** 48), scanRows);
      if (rows.length === 0) break;
      const entries: Entry[] = [];
      for (const { key, value } of rows) {
        const index = this.#last + 1 + entries.length;
        try {
          entries.push(decodeEntryV1(value));
        } catch (error) {
          throw this.#error('corrupt', `entry ${index} cannot be read: ${(error as Error).message}`, { cause: error });
        }
        if (entries.at(-1)!.index !== index) throw this.#error('corrupt', `entry ${index} is missing`);
        changes.push({ key });
      }
      for (const pack of inPacks(entries)) {
        changes.push({ key: entryKey(pack[0]!.index), value: encodePack(pack) });
        this.#append(pack);
      }
    }
    const cut = { index: this.#cut, term: this.#terms.term(this.#cut)! };
    changes.push(sealedRow('s', { snapshot: this.#snapshot, cut } satisfies SnapshotRecord));
    changes.push(sealedRow('i', identity), sealedRow('v', { version: logFormatVersion }));
    this.#db.write(changes);
  }
}

function sealedRow(key: string, value: unknown): Row {
  return { key: Buffer.from(key), value: seal(value) };
}

function snapshotOperation(record: SnapshotRecord): JobOperation {
  return { type: 'put', key: Buffer.from('s'), value: seal(record) };
}
