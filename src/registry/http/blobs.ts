/** Serves `/v2/NAME/blobs/DIGEST`. */
import { pipeline } from 'node:stream/promises';
import type { ImageBlob } from '../../api/image-registry/types.ts';
import type { Digest } from '../digest.ts';
import type { Holdings } from '../holdings.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName } from '../repository.ts';
import { answer, mustBeAllowed, type RepositoryCall, whileMoving } from './call.ts';
import { parseRange } from './range.ts';

export async function answerBlob(holdings: Holdings, call: RepositoryCall, digest: Digest): Promise<void> {
  const { repository, method } = call;
  if (method === 'DELETE') {
    await mustBeAllowed(call, 'delete', repository);
    if (!(await holdings.removeBlob(repository, digest))) throw unknown(call, digest);
    return answer(call, 202);
  }
  if (method !== 'GET' && method !== 'HEAD')
    throw new RegistryError('UNSUPPORTED', `${method} is not supported for blobs`);
  await mustBeAllowed(call, 'get', repository);
  const blob = await holdings.blob(repository, digest);
  if (!blob) throw unknown(call, digest);
  if (method === 'GET') return sendBlob(holdings, call, blob);
  // A pushing client uses HEAD to skip uploads, so hold the blob until its manifest arrives.
  const mayPush = await call.access.may(call.user, 'create', repository.namespace, repository.name);
  if (!(await holdings.confirm(repository, blob, mayPush))) throw unknown(call, digest);
  answer(call, 200, headersOf(blob, blob.spec.sizeBytes));
}

async function sendBlob(holdings: Holdings, call: RepositoryCall, blob: ImageBlob): Promise<void> {
  const { request, response, signal } = call;
  const { sizeBytes } = blob.spec;
  const range = parseRange(request.headers.range, sizeBytes);
  if (range === 'none')
    throw new RegistryError('SIZE_INVALID', `the requested range is outside the blob, which has ${sizeBytes} bytes`, {
      status: 416,
      headers: { 'content-range': `bytes */${sizeBytes}` },
    });
  const { start, end } = range ?? { start: 0, end: sizeBytes };
  const content = await holdings.read(call.repository, blob, start, end, signal);
  response.statusCode = range ? 206 : 200;
  for (const [name, value] of Object.entries(headersOf(blob, end - start))) response.setHeader(name, value);
  if (range) response.setHeader('content-range', `bytes ${start}-${end - 1}/${sizeBytes}`);
  await whileMoving(call, () => pipeline(content, response));
}

function headersOf({ spec: { digest } }: ImageBlob, length: number) {
  return {
    'content-type': 'application/octet-stream',
    'content-length': length,
    'accept-ranges': 'bytes',
    'docker-content-digest': digest,
    etag: `"${digest}"`,
  };
}

function unknown({ repository }: RepositoryCall, digest: Digest): RegistryError {
  return new RegistryError('BLOB_UNKNOWN', `${fullName(repository)} has no blob ${digest}`);
}
