/** Compressed request messages (`grpc-encoding`). Responses are never compressed. */
import { Readable } from 'node:stream';
import { promisify } from 'node:util';
import { gunzip, inflate } from 'node:zlib';
import { ApiError } from '../../api/status.ts';
import { frameOf, headBytes, maxMessageBytes, tooLarge } from './frames.ts';

const decompressors = new Map([
  ['gzip', promisify(gunzip)],
  ['deflate', promisify(inflate)],
]);

export const acceptedEncodings = ['identity', ...decompressors.keys()].join(',');

/**
 * Returns the request's frames, uncompressed. Messages are inflated off the event loop, one at a time and only as fast
 * as they are read, so a small request cannot exhaust memory. The stream fails with an ApiError.
 */
export function decompressed(request: Readable, encoding: string): Readable {
  return Readable.from(plainFrames(request, encoding), { objectMode: false });
}

async function* plainFrames(request: Readable, encoding: string): AsyncGenerator<Buffer> {
  let chunks: Buffer[] = [];
  let bytes = 0;
  let neededBytes = headBytes;
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes < neededBytes) continue;
      let rest = Buffer.concat(chunks);
      for (neededBytes = frameBytes(rest); rest.length >= neededBytes; neededBytes = frameBytes(rest)) {
        const frame = rest.subarray(0, neededBytes);
        yield frame[0] === 0 ? frame : frameOf(await decompress(frame.subarray(headBytes), encoding));
        rest = rest.subarray(neededBytes);
      }
      chunks = [rest];
      bytes = rest.length;
    }
  } finally {
    // Discards the rest of the request, so that a client that is still sending can finish and read the status.
    request.resume();
  }
  if (bytes > 0) throw new ApiError('BadRequest', 'the last request message is incomplete');
}

function frameBytes(start: Buffer): number {
  const length = start.length < headBytes ? 0 : start.readUInt32BE(1);
  if (length > maxMessageBytes) throw tooLarge();
  return headBytes + length;
}

async function decompress(message: Buffer, encoding: string): Promise<Buffer> {
  const run = decompressors.get(encoding);
  if (!run)
    throw new ApiError(
      'MethodNotAllowed',
      `grpc-encoding "${encoding}" is not supported: use one of ${acceptedEncodings}`,
    );
  try {
    return await run(message, { maxOutputLength: maxMessageBytes });
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge();
    throw new ApiError('BadRequest', `the request message cannot be decompressed as ${encoding}`, undefined, { cause });
  }
}
