import * as grpc from '@grpc/grpc-js';
import { copyRefusal, outdatedRefusal } from '../../raft/core/membership.ts';

/** An error of the cluster service, with the gRPC code for the caller. */
export class ClusterCallError extends Error {
  override readonly name = 'ClusterCallError';
  readonly code: grpc.status;

  constructor(code: grpc.status, message: string) {
    super(message);
    this.code = code;
  }
}

/** Maps any error of a cluster service call to a gRPC status. */
export function toServiceError(error: unknown): { code: grpc.status; details: string } {
  const details = error instanceof Error ? error.message : String(error);
  if (error instanceof ClusterCallError) return { code: error.code, details };
  const code = String((error as { code?: unknown }).code);
  if (['unavailable', 'no-leader', 'overloaded', 'stopped'].includes(code))
    return { code: grpc.status.UNAVAILABLE, details };
  if (details.startsWith(copyRefusal)) return { code: grpc.status.ALREADY_EXISTS, details };
  if (details.startsWith(outdatedRefusal)) return { code: grpc.status.DATA_LOSS, details };
  if (['refused', 'invalid'].includes(code)) return { code: grpc.status.FAILED_PRECONDITION, details };
  return { code: grpc.status.UNKNOWN, details };
}
