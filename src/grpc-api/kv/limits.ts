/** The limits of the streaming KV API. */

/** The limit on pending calls per stream. Once it is reached, the server stops reading further messages. */
export const maxCallsInFlight = 4_096;
/** Reading resumes when fewer calls than this are pending. */
export const resumeCallsInFlight = 2_048;
/** The limit on a transaction's comparisons, and on the operations of each branch. */
export const maxTransactionOperations = 128;
/** Responses are batched up to about this many bytes. */
export const responseBytes = 64 * 1024;
