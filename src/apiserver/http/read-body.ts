/** Reads a request's body, and rejects one that is larger than {@link maxBodyBytes}. */
import { ApiError } from '../../api/status.ts';
import type { HttpRequest } from '../streaming-types.ts';

export const maxBodyBytes = 3 * 1024 * 1024;

/** Up to this much of an oversized body is read and discarded, so that the client can receive the error response. */
const maxDiscardedBytes = 32 * 1024 * 1024;

/** A client that takes longer to send its body is disconnected. */
const bodyTimeoutMs = 300_000;

export async function readBody(request: HttpRequest): Promise<Buffer> {
  const timer = setTimeout(() => request.destroy(new Error('timed out reading the request body')), bodyTimeoutMs);
  try {
    return await read(request);
  } finally {
    clearTimeout(timer);
  }
}

async function read(request: HttpRequest): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= maxBodyBytes) chunks.push(chunk);
    else chunks.length = 0;
    if (bytes > maxDiscardedBytes) break;
  }
  if (bytes > maxBodyBytes) {
    throw new ApiError('RequestEntityTooLarge', `Request entity too large: limit is ${maxBodyBytes}`);
  }
  return Buffer.concat(chunks);
}
