/**
 * Interprets gRPC statuses and `google.rpc.Status` messages, such as the retry delay and the error text that they
 * carry. Pure.
 */
import { grpcStatus, ProtoReader } from '../../../lib/lean-grpc/index.ts';

const retryInfo = 'type.googleapis.com/google.rpc.RetryInfo';

/**
 * Whether the OTLP specification allows a retry. RESOURCE_EXHAUSTED needs `retryDelayMs`, from the response's
 * RetryInfo, because it may otherwise be a permanent quota. The OTLP output does not call this, and retries more
 * errors.
 */
export function isRetryable(code: number, retryDelayMs: number | undefined): boolean {
  const { cancelled, deadlineExceeded, aborted, outOfRange, unavailable, dataLoss, resourceExhausted } = grpcStatus;
  if (code === resourceExhausted) return retryDelayMs !== undefined;
  return ([cancelled, deadlineExceeded, aborted, outOfRange, unavailable, dataLoss] as number[]).includes(code);
}

/** Maps the HTTP status of a non-gRPC intermediary to a gRPC status (gRPC's `http-grpc-status-mapping.md`). */
export function codeOfHttp(status: number): number {
  const { internal, unauthenticated, permissionDenied, unimplemented, unavailable, unknown } = grpcStatus;
  if ([429, 502, 503, 504].includes(status)) return unavailable;
  return { 400: internal, 401: unauthenticated, 403: permissionDenied, 404: unimplemented }[status] ?? unknown;
}

/** Extracts the RetryInfo delay from an encoded `google.rpc.Status`. */
export function retryDelayMsOf(details: Uint8Array): number | undefined {
  const status = new ProtoReader(details);
  while (status.next()) {
    if (status.field !== 3) {
      status.skip();
      continue;
    }
    const any = new ProtoReader(status.bytes());
    let [type, value]: [string, Uint8Array] = ['', new Uint8Array()];
    while (any.next()) {
      if (any.field === 1) type = any.byteString();
      else if (any.field === 2) value = any.bytes();
      else any.skip();
    }
    if (type === retryInfo) return durationMs(value);
  }
  return undefined;
}

/**
 * Extracts the message from an OTLP/HTTP error body, which is a `google.rpc.Status`. Other bodies, such as a proxy's,
 * are returned unchanged.
 */
export function messageOf(answer: Buffer): Buffer {
  // A Status normally starts with the tag of its code or message field. Both are control characters, which plain text
  // does not start with.
  if (answer[0] !== 0x08 && answer[0] !== 0x12) return answer;
  try {
    const status = new ProtoReader(answer);
    while (status.next()) {
      if (status.field === 2) return status.bytes();
      status.skip();
    }
  } catch {
    // The body is not a Status message.
  }
  return answer;
}

function durationMs(retry: Uint8Array): number {
  const info = new ProtoReader(retry);
  let ms = 0;
  while (info.next()) {
    const duration = new ProtoReader(info.bytes());
    while (duration.next()) ms += duration.field === 1 ? duration.number() * 1000 : duration.number() / 1_000_000;
  }
  return ms;
}
