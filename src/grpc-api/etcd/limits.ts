/** The limits and defaults of the etcd API. Most that have an equivalent in etcd use its default value. */

/** The size limit of one Put, DeleteRange or Txn request, without gRPC overhead. */
export const maxRequestBytes = 1.5 * 1024 * 1024;
/**
 * The limit on a transaction's compares, and on the operations of each branch. A nested transaction may use what its
 * parents leave of it.
 */
export const maxTransactionOps = 128;
/** The limit on watches per stream. */
export const maxWatchesPerStream = 10_000;
/** The limit on pending keep-alives per stream. */
export const maxKeepAlivesInFlight = 1_000;
/** The maximum number of file bytes in one snapshot message. */
export const snapshotMessageBytes = 32 * 1024;
/** The TTL of the lease that is granted for a lock or campaign request that names no lease. */
export const defaultSessionSeconds = 60;
/** A watch or keep-alive stream that requires a leader ends when none has been known for this long. */
export const leaderlessLimitMs = 3_000;
