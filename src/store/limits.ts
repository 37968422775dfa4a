/** The store's fixed limits and default timeouts. */

/** The maximum size of a value. */
export const maxValueBytes = 1.5 * 1024 * 1024;
/** The maximum size of a key. It is as large as that of a value, because etcd limits keys only by the request size. */
export const maxKeyBytes = maxValueBytes;
/** The key limit of command formats 1 and 2. It must never change, because stored logs are replayed. */
export const maxKeyBytesOfFormat2 = 4 * 1024;
/** The maximum size of an encoded command. */
export const maxCommandBytes = 8 * 1024 * 1024;
/**
 * The maximum number of comparisons, and of operations per branch, in a transaction. Including nested transactions, the
 * total may be three times this.
 */
export const maxTransactionItems = 4_096;
/** The maximum nesting depth of transactions. */
export const maxTransactionDepth = 128;
/** The maximum number of leases that one command renews, revokes or checkpoints. */
export const maxLeasesPerCommand = 1_000;
/** The maximum number of leases that exist at once. */
export const maxLeases = 1_000_000;
/** A lease that is granted with a shorter TTL gets this one, as in etcd with its default election timeout. */
export const minLeaseTtlSeconds = 2;
export const maxLeaseTtlSeconds = 9_000_000_000;
/** The maximum size of a snapshot chunk. */
export const maxSnapshotChunkBytes = 1024 * 1024;
/**
 * The target number of events per call while a watch catches up with history. A revision is never split across calls.
 */
export const maxCatchUpEvents = 1_000;
/**
 * The maximum number of keys that one compaction command of format 1 visits. It must never change, because stored logs
 * are replayed.
 */
export const maxCompactionKeys = 4_096;
/**
 * The work budget of one compaction command: about 2 ms of CPU, so that it delays the commands behind it only briefly.
 */
export const compactionUnits = 500;
/** The target number of versions that a watch scans per event loop turn while it catches up. */
export const maxCatchUpVersions = 10_000;
/**
 * How long an idle watch waits for a progress notification, if it requested them. etcd waits 10 minutes, but history is
 * compacted here after 5, and a client needs a newer revision before then to be able to resume.
 */
export const progressIntervalMs = 60_000;
/** The number of recent state hashes, recorded by `hash-mark` commands, that a replica keeps. */
export const maxHashMarks = 64;
/** The maximum number of open watches. */
export const maxWatches = 100_000;
/** The maximum number of concurrent `waitForRevision` calls. */
export const maxRevisionWaiters = 10_000;
/** The default timeout of `waitForRevision`. */
export const defaultRevisionWaitMs = 3_000;
/** The maximum number of commands and bytes in a batch, which is one log entry. */
export const maxBatchCommands = 1_024;
export const maxBatchBytes = 512 * 1024;
