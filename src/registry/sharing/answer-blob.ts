/**
 * Sends a blob, or a range of it, in response to a GET. If reading fails midway, the connection is closed, so the
 * client sees how much it received.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type Blob, pieceBytes } from './blob.ts';

/**
 * Closes the blob when done.
 *
 * @throws Error if the client disconnects or the blob cannot be read to the end
 */
export async function answerBlob(
  request: Pick<IncomingMessage, 'method' | 'headers'>,
  response: ServerResponse,
  digest: string,
  blob: Blob,
): Promise<void> {
  const { sizeBytes } = blob;
  try {
    const range = rangeOf(request.headers.range, sizeBytes);
    if (!range) {
      response.writeHead(416, { 'content-range': `bytes */${sizeBytes}` }).end();
      return;
    }
    const { start, end } = range;
    response.writeHead(request.headers.range === undefined ? 200 : 206, {
      'content-type': 'application/octet-stream',
      'content-length': end - start,
      'docker-content-digest': digest,
      'accept-ranges': 'bytes',
      ...(request.headers.range !== undefined && { 'content-range': `bytes ${start}-${end - 1}/${sizeBytes}` }),
    });
    response.flushHeaders();
    await writeAll(response, blob.read(start, end, Buffer.allocUnsafe(pieceBytes)));
  } finally {
    blob.close();
  }
}

/**
 * Waits for each chunk to be written before it reads the next.
 *
 * @throws Error if the client disconnects or `pieces` fails
 */
async function writeAll(response: ServerResponse, pieces: AsyncIterable<Buffer>): Promise<void> {
  const gone = Promise.withResolvers<never>();
  gone.promise.catch(() => undefined);
  const onClose = () => gone.reject(new Error('the client disconnected'));
  response.once('close', onClose);
  if (response.destroyed) onClose();
  const written = (piece: Buffer) =>
    new Promise<void>((resolve, reject) => {
      response.write(piece, (error) => (error ? reject(error) : resolve()));
    });
  try {
    for await (const piece of pieces) await Promise.race([written(piece), gone.promise]);
    response.end();
  } finally {
    response.off('close', onClose);
  }
}

/**
 * Parses `bytes=A-` and `bytes=A-B`; any other header selects the whole blob. Returns undefined if the range is
 * unsatisfiable. Pure.
 */
export function rangeOf(header: string | undefined, sizeBytes: number): { start: number; end: number } | undefined {
  const [, first, last] = /^bytes=(\d{1,15})-(\d{0,15})$/.exec(header ?? 'bytes=0-') ?? ['', '0', ''];
  const start = Number(first);
  const end = last === '' ? sizeBytes : Math.min(Number(last) + 1, sizeBytes);
  return start < end || (sizeBytes === 0 && start === 0) ? { start, end } : undefined;
}
