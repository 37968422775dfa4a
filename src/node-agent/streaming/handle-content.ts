/** `GET /content/DIGEST`: serves one of this node's image blobs to another node. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { ApiError } from '../../api/status.ts';
import { answerBlob, type Blob } from '../../registry/sharing/index.ts';

/** @throws ApiError `NotFound` when this node does not have the blob */
export async function handleContent(
  content: ((digest: string) => Promise<Blob | undefined>) | undefined,
  digest: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const blob = await content?.(digest);
  if (!blob) throw new ApiError('NotFound', `this node does not have the image blob ${digest}`);
  // On an error, the connection is dropped. The client then fetches the rest of the blob from another source.
  await answerBlob(request, response, digest, blob).catch(() => response.destroy());
}
