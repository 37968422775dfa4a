/**
 * The store: a multi-version key-value map over one revision sequence, replicated through a `Proposer`.
 *
 * Keys are *byte strings*: JavaScript strings whose code units are bytes (0 to 255, "latin1"), so that any binary key
 * fits and string order is byte order. Values are opaque bytes that callers must not modify. As in etcd, revisions
 * start at 1 (the empty store) and advance by one per writing transaction. All reads are local and synchronous.
 */

/** A version of a key, with its value. `value` may be a getter, so do not spread or clone the object. */
export interface KeyValue {
  readonly key: string;
  /**
   * Repeated accesses usually return the same array, so it can serve as a cache key. A new array is returned after, for
   * example, the store has moved the value or dropped it from memory.
   */
  readonly value: Uint8Array;
  /** The value's length, available without reading the value. If absent, use `value.length`. */
  readonly length?: number | undefined;
  readonly createRevision: number;
  readonly modRevision: number;
  /** 1 on creation, incremented by each put. */
  readonly version: number;
  /** The lease whose expiry or revocation deletes the key, if any. */
  readonly leaseId?: bigint | undefined;
}

/** The range [key, end). An undefined `end` selects only `key`, and an empty `end` everything from `key` on. */
export interface KeyRange {
  readonly key: string;
  readonly end?: string | undefined;
}

export type CompareOperator = '=' | '!=' | '<' | '>';

/**
 * A condition that must hold for every key in the range; a range without keys counts as one missing key. A missing key
 * fails every comparison of its value, and has 0 as its version, revisions and lease.
 */
export type Compare = KeyRange &
  (
    | {
        readonly target: 'version' | 'createRevision' | 'modRevision';
        readonly operator: CompareOperator;
        readonly operand: number;
      }
    | { readonly target: 'value'; readonly operator: CompareOperator; readonly operand: Uint8Array }
    | { readonly target: 'lease'; readonly operator: CompareOperator; readonly operand: bigint }
  );

export interface PutOperation {
  readonly type: 'put';
  readonly key: string;
  readonly value: Uint8Array;
  /** Whether to return the key's previous version. */
  readonly previous?: boolean | undefined;
  /** The lease to attach the key to; undefined or 0 for none. An unknown lease fails with `lease-not-found`. */
  readonly leaseId?: bigint | undefined;
  /** Keeps the current value; `value` must be empty. Fails with `key-not-found` if the key does not exist. */
  readonly ignoreValue?: boolean | undefined;
  /** Keeps the current lease; `leaseId` must be absent or 0. Fails with `key-not-found` if the key does not exist. */
  readonly ignoreLease?: boolean | undefined;
}

export interface DeleteOperation extends KeyRange {
  readonly type: 'delete';
  /** Whether to return the last versions of the deleted keys. */
  readonly previous?: boolean | undefined;
}

export interface SortOrder {
  readonly target: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';
  /**
   * With the target `key`, 'none' means key order. With another target it means ascending, but without revision bounds
   * only the first `limit + 1` keys are sorted, as in etcd.
   */
  readonly order: 'none' | 'ascend' | 'descend';
}

export interface RangeOptions {
  /** The revision to read. Default: the current revision, including the earlier writes of the same transaction. */
  readonly revision?: number | undefined;
  /** 0 or undefined: no limit. */
  readonly limit?: number | undefined;
  readonly sort?: SortOrder | undefined;
  /** Returns empty values. */
  readonly keysOnly?: boolean | undefined;
  /** Returns only `count`. */
  readonly countOnly?: boolean | undefined;
  /** Inclusive bounds; 0 or undefined for none. They do not affect `count`. */
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

export interface RangeOperation extends KeyRange, RangeOptions {
  readonly type: 'range';
}

export type Operation =
  | PutOperation
  | DeleteOperation
  | RangeOperation
  | { readonly type: 'transaction'; readonly transaction: Transaction };

/**
 * Evaluated at its position in the log: `success` runs if every comparison holds, otherwise `failure`. Nested
 * comparisons are evaluated before any write. A branch may put a key only once (error `duplicate-key`). Range
 * operations without a revision see the transaction's earlier writes.
 */
export interface Transaction {
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure?: readonly Operation[] | undefined;
}

export interface RangeAnswer {
  readonly items: readonly KeyValue[];
  /** Whether the limit cut off further keys. */
  readonly more: boolean;
  /**
   * The total number of keys in the range, ignoring the limit and the revision bounds. With `uncounted`, it may be too
   * low.
   */
  readonly count: number;
}

export type OperationResult =
  | { readonly type: 'put'; readonly previous?: KeyValue | undefined }
  | { readonly type: 'delete'; readonly deleted: number; readonly previous?: readonly KeyValue[] | undefined }
  | ({ readonly type: 'range' } & RangeAnswer)
  | { readonly type: 'transaction'; readonly succeeded: boolean; readonly results: readonly OperationResult[] };

export interface TransactionResult {
  readonly succeeded: boolean;
  /** The store's revision after the transaction: that of its writes, if it wrote. */
  readonly revision: number;
  readonly results: readonly OperationResult[];
}

export interface RangeRequest extends KeyRange, RangeOptions {
  /**
   * Counts only far enough to determine `more`, so that the cost of a page does not depend on the size of the range. It
   * has no effect with revision bounds or a sort order other than 'none'.
   */
  readonly uncounted?: boolean | undefined;
}

export interface RangeResult extends RangeAnswer {
  /** The revision that was read. */
  readonly revision: number;
}

export interface WatchEvent {
  readonly type: 'put' | 'delete';
  /** For a delete, this holds the key, the deletion's revision as `modRevision`, and an empty value. */
  readonly current: KeyValue;
  /** The key's version before the event. Undefined if the key was created, or if that version has been compacted. */
  readonly previous: KeyValue | undefined;
}

export interface WatchFilters {
  readonly noPut?: boolean | undefined;
  readonly noDelete?: boolean | undefined;
}

export interface WatchRequest extends KeyRange {
  /** The first revision to deliver. Default: the next one. */
  readonly startRevision?: number | undefined;
  readonly filters?: WatchFilters | undefined;
  /** Whether to call `onProgress` after every {@link progressIntervalMs} without an event. */
  readonly progressNotify?: boolean | undefined;
}

/**
 * The events of one delivery. Live watches with the same range and filters usually get the same object; a watch that is
 * catching up gets its own.
 */
export interface WatchBatch {
  readonly events: readonly WatchEvent[];
  /** All events in the watch's range up to this revision have been delivered. */
  readonly revision: number;
  /**
   * A cache for encodings of the batch, so that each is computed once for all watches. It is indexed by the slots from
   * `allocateEncodingSlot`.
   */
  readonly encodings: unknown[];
}

export interface WatchHandlers {
  /**
   * Receives the events of one or more whole revisions, in order. For a live watch it runs in the event loop turn that
   * applies them, so it must be quick and must not throw. Instead of queuing without bound, a slow consumer calls
   * `watch.pause()`.
   */
  onEvents(events: readonly WatchEvent[], revision: number, batch: WatchBatch): void;
  /** Reports that all events up to `revision` have been delivered. Called only when the watch has caught up. */
  onProgress?(revision: number): void;
  /**
   * The watch has ended, because the history that it needs was compacted (`compacted`, or `slow` if it was paused) or
   * is missing from a restored snapshot. `error.resumeRevision` is the first revision that can be watched.
   */
  onClose(error: StoreError): void;
}

export interface Watch {
  /** Ends the watch. `onClose` is not called. */
  cancel(): void;
  /**
   * Stops events until `resume`, which continues from history where the watch stopped. Nothing is buffered meanwhile.
   */
  pause(): void;
  resume(): void;
  /** Requests one `onProgress` call, which comes as soon as the watch has caught up. */
  requestProgress(): void;
  /** Returns the first revision that has not been delivered. */
  nextRevision(): number;
}

export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

export interface WriteOptions extends CallOptions {
  /**
   * The Raft term in which the writer started. If the write reaches the log in any other term, it is refused with
   * `fenced`.
   */
  readonly fenceTerm?: number | undefined;
}

export type StoreErrorCode =
  /** The requested revision was compacted. */
  | 'compacted'
  | 'future-revision'
  | 'fenced'
  /** A paused watch fell behind the compacted revision. */
  | 'slow'
  /** The store cannot serve the call now. If the call was a write, it was certainly not applied. */
  | 'unavailable'
  /** The write may or may not have been applied. */
  | 'unknown-outcome'
  /** A key, value or command exceeds its size limit. */
  | 'too-large'
  | 'too-many-operations'
  /** A transaction puts a key twice, or puts a key in a range that it deletes. */
  | 'duplicate-key'
  /** A put with `ignoreValue` or `ignoreLease` names a key that does not exist. */
  | 'key-not-found'
  | 'lease-not-found'
  | 'lease-exists'
  | 'lease-ttl-too-large'
  /**
   * The quota or the limit on leases is reached. Writes that only delete still work, and the condition clears once
   * there is space.
   */
  | 'no-space'
  | 'invalid';

export class StoreError extends Error {
  override readonly name = 'StoreError';
  readonly code: StoreErrorCode;
  /**
   * The first revision that can be watched. A watch's `compacted` and `slow` errors have it; the `compacted` error of a
   * read does not.
   */
  readonly resumeRevision: number | undefined;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions & { resumeRevision?: number }) {
    super(message, options);
    this.code = code;
    this.resumeRevision = options?.resumeRevision;
  }
}

export interface Lease {
  readonly id: bigint;
  readonly ttlSeconds: number;
}

export interface LeaseGrant extends Lease {
  /** The store's revision when the lease was granted. */
  readonly revision: number;
}

export interface LeaseTimes extends Lease {
  /**
   * The remaining time by this replica's clock, rounded down to seconds; -1 once the lease has expired and awaits
   * revocation.
   */
  readonly remainingSeconds: number;
  /** The attached keys in order, if requested. */
  readonly keys?: readonly string[] | undefined;
}

export interface StoreUsage {
  /**
   * The size of keys, values, history and leases, including overhead. Equal on all replicas at the same applied index.
   */
  readonly bytes: number;
  readonly quotaBytes: number;
  readonly alarm: 'no-space' | undefined;
  readonly keys: number;
  readonly versions: number;
  readonly leases: number;
  /** The size of the current keys and values, including the overhead per version. */
  readonly liveBytes: number;
  /** The size of older versions and tombstones, including the overhead per version. */
  readonly historyBytes: number;
  /** The space allocated for values in memory and on disk, including unused parts. */
  readonly allocatedBytes: number;
}

/**
 * The state's hash when the `hash-mark` command at log `index` was applied. It is equal on all replicas that applied
 * the same log.
 */
export interface HashMark {
  readonly index: number;
  readonly revision: number;
  readonly hash: string;
}

export interface RevisionHash {
  readonly hash: number;
  readonly compactRevision: number;
  readonly revision: number;
}

export interface Verification {
  readonly ok: boolean;
  readonly versions: number;
  /** The incremental hash, and the hash recomputed from the stored bytes. */
  readonly expected: string;
  readonly found: string;
}

export interface Store {
  /** Current revision of this replica. */
  readonly revision: number;
  /** The oldest revision that can be read. */
  readonly compactedRevision: number;
  get(key: string, revision?: number): KeyValue | undefined;
  /** @throws StoreError compacted, future-revision */
  range(request: RangeRequest): RangeResult;
  /** Waits until this replica has applied every write acknowledged so far by any replica. Resolves to its revision. */
  linearizable(options?: CallOptions): Promise<number>;
  /** Resolves once `this.revision >= revision`. */
  waitForRevision(revision: number, options?: CallOptions): Promise<void>;
  /**
   * @throws StoreError (by rejection) fenced, unavailable, unknown-outcome, too-large, too-many-operations,
   * duplicate-key, key-not-found, lease-not-found, no-space, invalid; or compacted or future-revision for a range
   * operation
   */
  transact(transaction: Transaction, options?: WriteOptions): Promise<TransactionResult>;
  /**
   * Like `transact`, with a callback instead of a promise, for callers with many writes. The writes of one event loop
   * turn share log entries, up to the batch limits. `done` is called once, never synchronously.
   */
  submit(transaction: Transaction, done: (error: unknown, result: TransactionResult | undefined) => void): void;
  /**
   * Delivers the events from `startRevision` on: first from history, then live, without a gap.
   *
   * @throws StoreError compacted, unavailable
   */
  watch(request: WatchRequest, handlers: WatchHandlers): Watch;
  /**
   * Drops the versions that were superseded at or before `revision`. The compaction is replicated through the log.
   *
   * @throws StoreError compacted, future-revision
   */
  compact(revision: number, options?: WriteOptions): Promise<void>;

  /**
   * Grants a lease. The store chooses the ID if `id` is absent or 0. A TTL below the minimum is raised to the minimum.
   *
   * @throws StoreError lease-exists, lease-ttl-too-large, no-space
   */
  grantLease(
    request: { readonly id?: bigint | undefined; readonly ttlSeconds: number },
    options?: WriteOptions,
  ): Promise<LeaseGrant>;
  /**
   * Deletes the lease and its keys in one revision. Resolves to the store's revision afterwards.
   *
   * @throws StoreError lease-not-found
   */
  revokeLease(id: bigint, options?: WriteOptions): Promise<number>;
  /**
   * Renews the leases. Resolves to each TTL in seconds, or undefined for an unknown lease and, on the leader, for an
   * expired one. The unfenced calls of one event loop turn are batched.
   */
  keepAlive(ids: readonly bigint[], options?: WriteOptions): Promise<(number | undefined)[]>;
  /** Returns the lease's TTL and remaining time according to this replica, or undefined for an unknown lease. */
  timeToLive(id: bigint, withKeys?: boolean): LeaseTimes | undefined;
  leases(): readonly Lease[];

  /** Hash over the whole state at the current applied index; equal on replicas that applied the same log. */
  stateHash(): { readonly appliedIndex: number; readonly revision: number; readonly hash: string };
  /** Appends a `hash-mark` command to the log, at which every replica records its state hash in {@link hashMarks}. */
  markHash(options?: WriteOptions): Promise<HashMark>;
  /**
   * Returns the state hashes that this replica recorded for the latest {@link markHash} calls of any member, oldest
   * first. Restoring a snapshot clears them.
   */
  hashMarks(): readonly HashMark[];
  /**
   * Hashes, in slices, all readable versions up to `revision` (default: the current one). The result is equal on
   * replicas with the same `compactRevision`.
   *
   * @throws StoreError compacted, future-revision
   */
  hashKv(revision?: number): Promise<RevisionHash>;
  /** Recomputes the hash from every stored byte, in slices between which writes continue. */
  verifyHash(options?: {
    readonly signal?: AbortSignal | undefined;
    readonly pauseMs?: number | undefined;
  }): Promise<Verification>;
  /** Streams the current state in checksummed chunks of at most 1 MiB, while writes continue. */
  snapshotStream(): AsyncIterable<Uint8Array>;
  usage(): StoreUsage;
}

/**
 * The subset for callers that only read, write and watch keys. It omits leases, compaction, hashes, snapshots and
 * usage.
 */
export type ObjectStore = Pick<
  Store,
  | 'revision'
  | 'compactedRevision'
  | 'get'
  | 'range'
  | 'linearizable'
  | 'waitForRevision'
  | 'transact'
  | 'submit'
  | 'watch'
>;

let encodingSlots = 0;

/** Reserves an index in {@link WatchBatch.encodings}. Call it once per kind of encoding, at module load. */
export function allocateEncodingSlot(): number {
  return encodingSlots++;
}

/** The end of the range of all keys that start with `prefix`. */
export function prefixEnd(prefix: string): string {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const code = prefix.charCodeAt(i);
    if (code < 0xff) return prefix.slice(0, i) + String.fromCharCode(code + 1);
  }
  return '';
}
