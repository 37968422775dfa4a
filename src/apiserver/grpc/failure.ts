/** Encodes `trimast.call.v1.Failure`, which reports an error without ending the stream. */
import { grpcCodes } from '../../api/grpc-codes.ts';
import { ApiError } from '../../api/status.ts';
import type { ProtoWriter } from '../../lib/lean-grpc/index.ts';

/**
 * Returns the ApiError to send to the client. An error that is not an ApiError is assumed to come from an unreadable
 * request message, and becomes BadRequest.
 */
export function toldOf(error: unknown): ApiError {
  return error instanceof ApiError
    ? error
    : new ApiError('BadRequest', `the request message cannot be read: ${String(error)}`);
}

export function writeFailure(writer: ProtoWriter, field: number, error: ApiError): void {
  const start = writer.open(field);
  writer.number(1, grpcCodes[error.reason]);
  writer.text(2, error.message);
  writer.text(3, JSON.stringify(error.toStatus()));
  writer.close(start);
}
