/** The limits of Trimast's own gRPC server (LeanServer). A server can override those in {@link LeanLimits}. */

/** The maximum size of a request message: etcd's 1.5 MiB plus its 512 KiB allowance for overhead. */
export const maxMessageBytes = 2 * 1024 * 1024;
/** The maximum number of open connections. Further ones are closed immediately. */
export const maxConnections = 10_000;
/** The maximum number of open calls per connection. Further ones get REFUSED_STREAM, which clients retry. */
export const maxStreamsPerConnection = 10_000;
/** The maximum total size of incomplete request messages and plain HTTP/2 request bodies, across all connections. */
export const maxPartialBytes = 256 * 1024 * 1024;
/** The maximum size of a call's decoded headers. */
export const maxHeaderBytes = 16 * 1024;
/** The maximum number of decoded header blocks cached per connection. */
export const maxCachedHeaderBlocks = 64;
/** With this many unsent bytes on a stream, its handler should wait for `Call.onDrain`. */
export const streamHighWaterBytes = 256 * 1024;
/**
 * When a connection's unsent responses use more memory than this, new unary and server-streaming calls are deferred. A
 * lazily generated response counts only the memory that it retains.
 */
export const maxConnectionOutputBytes = 64 * 1024 * 1024;
/** The maximum response size, the same as in etcd and its clients. */
export const maxAnswerBytes = 2 ** 31 - 1;
/** When this many bytes wait in the socket's write buffer, the server stops reading from the client. */
export const maxUnreadBytes = 4 * 1024 * 1024;
/** The maximum body of a plain HTTP request, sized for a JSON message with base64-encoded bytes. */
export const maxHttpBodyBytes = 4 * 1024 * 1024;
/** The flow-control window of a stream: how much a client may send ahead of the handler. */
export const streamWindowBytes = maxMessageBytes + 64 * 1024;
/** The flow-control window of a connection. */
export const connectionWindowBytes = 8 * 1024 * 1024;
/** A connection that has not sent the HTTP/2 preface after this time is closed. */
export const handshakeTimeoutMs = 10_000;
/** A silent connection is pinged after the interval, and closed if it does not respond within the timeout. */
export const keepaliveIntervalMs = 120_000;
export const keepaliveTimeoutMs = 20_000;
/**
 * The maximum number of PING and SETTINGS frames that a client may send per {@link strikeWindowMs}. Sending response
 * data resets the count.
 */
export const maxControlFrames = 1_000;
/**
 * The maximum number of streams that a client may reset before their response, per {@link strikeWindowMs}. This defends
 * against the "rapid reset" attack. A client with 1,000 concurrent calls that each time out after 100 ms stays below
 * it.
 */
export const maxResets = 200_000;
export const strikeWindowMs = 10_000;
/** The limits that each server can configure. */
export interface LeanLimits {
  readonly maxMessageBytes: number;
  readonly maxConnections: number;
  readonly maxStreamsPerConnection: number;
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  readonly handshakeTimeoutMs: number;
  /** A connection on which no call is open for this long is closed. */
  readonly idleTimeoutMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
}

export const defaultLimits: LeanLimits = {
  maxMessageBytes,
  maxConnections,
  maxStreamsPerConnection,
  streamWindowBytes,
  connectionWindowBytes,
  handshakeTimeoutMs,
  idleTimeoutMs: Number.POSITIVE_INFINITY,
  keepaliveIntervalMs,
  keepaliveTimeoutMs,
};

/** How long a non-urgent frame may wait to be sent together with other output. */
export const laterMs = 3;
/** How long running calls may continue after `stop`, in milliseconds. */
export const drainMs = 1_000;
