/** Maps API status reasons to gRPC status codes. */
import { type GrpcStatus, grpcStatus } from '../lib/lean-grpc/status.ts';
import type { StatusReason } from './status.ts';

/** The key of the trailing metadata in which an API error carries its Kubernetes `Status`, as JSON in UTF-8. */
export const statusMetadataKey = 'kubernetes-status-bin';

export const grpcCodes: Readonly<Record<StatusReason, GrpcStatus>> = {
  BadRequest: grpcStatus.invalidArgument,
  Unauthorized: grpcStatus.unauthenticated,
  Forbidden: grpcStatus.permissionDenied,
  NotFound: grpcStatus.notFound,
  MethodNotAllowed: grpcStatus.unimplemented,
  NotAcceptable: grpcStatus.invalidArgument,
  AlreadyExists: grpcStatus.alreadyExists,
  Conflict: grpcStatus.aborted,
  Gone: grpcStatus.outOfRange,
  Expired: grpcStatus.outOfRange,
  RequestEntityTooLarge: grpcStatus.resourceExhausted,
  UnsupportedMediaType: grpcStatus.invalidArgument,
  Invalid: grpcStatus.invalidArgument,
  TooManyRequests: grpcStatus.resourceExhausted,
  InternalError: grpcStatus.internal,
  ServiceUnavailable: grpcStatus.unavailable,
  ServerTimeout: grpcStatus.unavailable,
  Timeout: grpcStatus.deadlineExceeded,
};
