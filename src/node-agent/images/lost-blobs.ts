/**
 * containerd syncs a blob's content and its record, but not the file's name. After a power cut it can therefore have
 * the record alone, and it neither imports nor pulls the blob for as long as that exists.
 */
import * as grpc from '@grpc/grpc-js';
import { Content } from '../../gen/containerd/services/content/v1/content_pb.ts';
import type { GrpcClient } from '../../lib/grpc/service.ts';
import { grpcCode } from '../runtime/containerd-client.ts';

const CALL_TIMEOUT_MS = 30_000;

/** The caller must know that containerd has a record of the blob. */
export async function isFileLost(content: GrpcClient<typeof Content>, digest: string): Promise<boolean> {
  const limit = { deadline: Date.now() + CALL_TIMEOUT_MS };
  try {
    await Array.fromAsync(content.serverStream(Content.method.read, { digest, offset: 0n, size: 1n }, limit));
    return false;
  } catch (error) {
    if (grpcCode(error) !== grpc.status.NOT_FOUND) throw error;
    return true;
  }
}

/** Deletes the record of a blob whose file is lost. */
export async function forgetBlob(content: GrpcClient<typeof Content>, digest: string): Promise<void> {
  await content.unary(Content.method.delete, { digest }, { deadline: Date.now() + CALL_TIMEOUT_MS }).catch((error) => {
    if (grpcCode(error) !== grpc.status.NOT_FOUND) throw error;
  });
}
