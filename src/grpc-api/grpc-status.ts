/** Maps API errors to gRPC statuses. */
import * as grpc from '@grpc/grpc-js';
import { grpcCodes, statusMetadataKey } from '../api/grpc-codes.ts';
import { ApiError } from '../api/status.ts';

export { statusMetadataKey };

/** The error object that a handler passes to grpc-js. */
export interface GrpcFailure {
  readonly code: grpc.status;
  readonly details: string;
  readonly metadata: grpc.Metadata;
}

/** Any error other than an {@link ApiError} becomes INTERNAL without its message, which may be sensitive. */
export function toGrpcFailure(error: unknown): GrpcFailure {
  const apiError = error instanceof ApiError ? error : new ApiError('InternalError', 'an internal error occurred');
  const metadata = new grpc.Metadata();
  metadata.set(statusMetadataKey, Buffer.from(JSON.stringify(apiError.toStatus())));
  return { code: grpcCodes[apiError.reason], details: apiError.message, metadata };
}
