/** The storage interface of the node loop. One suite (log-storage.test.ts) tests every implementation. */
import type { LogReader } from './core/log.ts';
import type { Entry, HardState, SnapshotMeta } from './core/types.ts';

/** One atomic batch. */
export interface LogWrite {
  readonly hardState?: HardState | undefined;
  /** Contiguous entries. They replace the log from the first one's index on. */
  readonly entries?: readonly Entry[] | undefined;
  /** A received snapshot. The log is emptied and restarts after its index. Applied before `entries`. */
  readonly snapshot?: SnapshotMeta | undefined;
  readonly sync: boolean;
  /** The thread must return to its event loop at once, even if waiting for the disk would cost less. */
  readonly nonBlocking?: boolean | undefined;
}

export interface LogStorage extends LogReader {
  hardState(): HardState;
  /**
   * Calls `done` when the batch is written and, with `sync`, durable, possibly before returning. Only one write may be
   * in progress. Reads show the batch at the latest when `done` is called. A failed write is fatal: implementations
   * throw or never call `done`.
   */
  write(batch: LogWrite, done: () => void): void;
  /**
   * Records a local snapshot and discards the entries up to `cutIndex`, capped at the snapshot's index. Must not be
   * called during a write. Reads reflect it at once. `done` is called when it is durable, possibly before `compact`
   * returns; only then may older snapshot files be removed. An outdated snapshot changes nothing, but `done` is still
   * called.
   */
  compact(snapshot: SnapshotMeta, cutIndex: number, done?: () => void): void;
  /**
   * Loads what {@link erase} needs, to shorten the pause in writes. Returns false if it is not ready; the caller
   * retries.
   */
  prepareErase(): boolean;
  /**
   * Removes the compacted entries up to `index` from the files on disk, where they may still be readable. Must not be
   * called during a write; writes that arrive meanwhile wait. Returns false, and never calls `done`, if the remaining
   * log is too large to rewrite now.
   */
  erase(index: number, done: () => void): boolean;
  /** Returns the highest erased index, or 0. */
  erasedTo(): number;
  /**
   * Returns when (performance.now()) the oldest unfinished write was submitted, or undefined if there is none. The node
   * uses it to detect a stalled disk, because a leader with a stalled disk cannot serve clients.
   */
  pendingSinceMs(): number | undefined;
  close(): Promise<void>;
}

/**
 * - `corrupt`: the bytes on disk differ from what was written. The member must be rebuilt from healthy members.
 * - `io`: a read or write failed. The state of the disk is unknown until a restart.
 * - `no-space`: like `io`, but the remedy is to free disk space.
 * - `format`: the data is in an unsupported format.
 * - `identity`: the directory belongs to the other member or cluster named in `found`.
 * - `replaced`: the member was re-added with another directory, so this one is permanently obsolete.
 * - `in-use`: this or another process has the log open.
 */
export type StorageErrorReason = 'corrupt' | 'io' | 'no-space' | 'format' | 'identity' | 'replaced' | 'in-use';

/** A fatal storage failure. Its message is written for the operator, and `reason` selects the remedy. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly reason: StorageErrorReason;
  readonly found?: MemberIdentity;

  constructor(reason: StorageErrorReason, message: string, options?: ErrorOptions & { found?: MemberIdentity }) {
    super(message, options);
    this.reason = reason;
    if (options?.found) this.found = options.found;
  }
}

/**
 * Finds a StorageError in the cause chain. It matches by name, because an error from another thread loses its class.
 */
export function findStorageError(error: unknown): StorageError | undefined {
  for (let at = error; at instanceof Error; at = at.cause) if (at.name === 'StorageError') return at as StorageError;
  return undefined;
}

export function storageErrorReason(error: unknown): StorageErrorReason | undefined {
  return findStorageError(error)?.reason;
}

/** Matches errors that RocksDB reports as corruption, but that files written by a newer RocksDB also cause. */
const newerFormat =
  /unsupported (format_version|checksum type)|Unknown Footer version|VersionEdit: (unknown tag|.*not supported)|unknown WriteBatch tag/i;

/** Classifies an error from the operating system or RocksDB. */
export function reasonOf(error: unknown): StorageErrorReason {
  if (error instanceof StorageError) return error.reason;
  const texts: string[] = [];
  for (let at = error; at instanceof Error; at = at.cause)
    texts.push(at.message, String((at as { code?: string }).code));
  const text = texts.join(' ');
  if (/ENOSPC|EDQUOT|No space left|NoSpace|quota exceeded/i.test(text)) return 'no-space';
  if (/While lock file.*temporarily unavailable|lock hold by current process/.test(text)) return 'in-use';
  if (newerFormat.test(text)) return 'format';
  // RocksDB reports a missing table as corruption, but a missing blob file as an I/O error.
  if (/\d\.blob: No such file/.test(text)) return 'corrupt';
  // While opening a database, RocksDB reports every unreadable table as corruption, even after an I/O error.
  if (/IO error: (?!No such file)/.test(text)) return 'io';
  return /Corruption|checksum mismatch/i.test(text) ? 'corrupt' : 'io';
}

export const remedies: Record<StorageErrorReason, string> = {
  corrupt:
    'If the other members are healthy, stop this member, move its Raft directory away and start the member again, which rebuilds its data from the others.',
  io: 'Check the disk and its mount (dmesg), then start this member again: it resumes from the data that reached the disk.',
  'no-space': 'Free up space on this disk, then start this member again.',
  format: 'Start the version of Trimast that wrote this data, or a newer version.',
  identity: "Check that the configuration names this member's own data directory.",
  replaced: 'Move the data directory away and start this member again, which rebuilds its data from the other members.',
  'in-use':
    'Stop the process that has the log open (fuser can identify it), or wait for it to exit: a killed process exits only when its disk I/O completes.',
};

export interface MemberIdentity {
  readonly clusterId: string;
  readonly memberId: number;
}
