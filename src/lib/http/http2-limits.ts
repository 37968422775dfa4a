/**
 * Raises the limits at which a Node.js HTTP/2 server closes a connection. A busy controller exceeds the defaults: 33
 * resets per second when many requests time out together, 100 rejected streams when reset streams still count as open,
 * and 10 MiB of memory when it lists everything.
 */
export const http2SessionLimits = {
  streamResetBurst: 10_000,
  streamResetRate: 1_000,
  maxSessionRejectedStreams: 100_000,
  /** In MiB. */
  maxSessionMemory: 256,
} as const;
