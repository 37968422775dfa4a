/** The limits of the etcd API. They equal etcd's defaults where those exist. */

/** The size limit of one request, without gRPC overhead. */
export const maxRequestBytes = 1.5 * 1024 * 1024;
/** The limit on a transaction's compares, and on the operations of each branch, including nested ones. */
export const maxTransactionOps = 128;
/** The limit on watches per stream. */
export const maxWatchesPerStream = 10_000;
/** The limit on pending keep-alives per stream. */
export const maxKeepAlivesInFlight = 1_000;
/** The size of one snapshot message. */
export const snapshotMessageBytes = 32 * 1024;
/** The TTL of the lease that is granted for a lock or campaign request that names no lease. */
export const defaultSessionSeconds = 60;
/** A stream that requires a leader ends when none has been known for this long. */
export const leaderlessLimitMs = 3_000;
