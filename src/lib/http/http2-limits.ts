/**
 * What ends a client's connection at Node.js' own HTTP/2 servers. Its limits are below what a busy controller does: 33 resets a second, where many requests
 * time out together; 100 refused streams, where those that were reset still count as open; 10 MiB (of answers that wait, too), where it lists everything.
 */
export const http2SessionLimits = {
  streamResetBurst: 10_000,
  streamResetRate: 1_000,
  maxSessionRejectedStreams: 100_000,
  /** In MiB. */
  maxSessionMemory: 256,
} as const;
