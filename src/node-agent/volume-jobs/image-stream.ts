/**
 * The stream format for copying a volume image to another node. Most chunks of zeros are left out, so the receiver's
 * image must start as zeros.
 *
 *   stream  = frame* end
 *   frame   = offset (8 bytes) length (4 bytes, not 0) data
 *   end     = 12 zero bytes, then the SHA-256 of all frames
 */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';

const chunkBytes = 1024 * 1024;
/**
 * One frame is sent per this many bytes even if it holds only zeros, so that the receiver can tell an empty image from
 * a dead sender.
 */
const heartbeatBytes = 1024 * chunkBytes;
const headerBytes = 12;
const digestBytes = 32;
const zeros = Buffer.alloc(chunkBytes);

export async function* encodeImage(image: string): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  const file = await open(image, 'r');
  try {
    let frame = Buffer.allocUnsafe(headerBytes + chunkBytes);
    for (let offset = 0; ; offset += chunkBytes) {
      let length = 0;
      for (let read = -1; read !== 0 && length < chunkBytes; length += read)
        read = (await file.read(frame, headerBytes + length, chunkBytes - length, offset + length)).bytesRead;
      if (length === 0) break;
      const filled = frame.subarray(0, headerBytes + length);
      if (offset % heartbeatBytes !== 0 && zeros.compare(filled, headerBytes, filled.length, 0, length) === 0) continue;
      filled.writeBigUInt64BE(BigInt(offset));
      filled.writeUInt32BE(length, 8);
      hash.update(filled);
      yield filled;
      frame = Buffer.allocUnsafe(headerBytes + chunkBytes);
    }
  } finally {
    await file.close();
  }
  yield Buffer.concat([Buffer.alloc(headerBytes), hash.digest()]);
}

/**
 * Writes the stream into an existing image and syncs it. Returns the sender's digest, which the caller must verify.
 * @throws Error if the stream is truncated or has a frame that does not fit the image
 */
export async function decodeImage(
  stream: AsyncIterable<Buffer>,
  image: string,
  onProgress: (offset: number) => void,
): Promise<Buffer> {
  const read = exactReader(stream);
  const file = await open(image, 'r+');
  try {
    const { size } = await file.stat();
    for (;;) {
      const header = await read(headerBytes);
      const [offset, length] = [Number(header.readBigUInt64BE()), header.readUInt32BE(8)];
      if (length === 0) break;
      if (length > chunkBytes || offset + length > size) throw new Error('the source sent data outside the volume');
      const data = await read(length);
      for (let at = 0; at < length; ) at += (await file.write(data, at, length - at, offset + at)).bytesWritten;
      onProgress(offset + length);
    }
    const digest = await read(digestBytes);
    await file.sync();
    return digest;
  } finally {
    await file.close();
  }
}

/** Computes the stream's digest by reading the whole image. */
export async function digestOf(image: string, signal?: AbortSignal): Promise<Buffer> {
  let last: Buffer = zeros;
  for await (const frame of encodeImage(image)) {
    signal?.throwIfAborted();
    last = frame;
  }
  return last.subarray(headerBytes);
}

function exactReader(stream: AsyncIterable<Buffer>): (bytes: number) => Promise<Buffer> {
  const chunks = stream[Symbol.asyncIterator]();
  let rest: Buffer = Buffer.alloc(0);
  return async (bytes) => {
    const result = Buffer.allocUnsafe(bytes);
    for (let at = 0; at < bytes; ) {
      if (rest.length === 0) {
        const next = await chunks.next();
        if (next.done) throw new Error('the source ended the transfer early');
        rest = next.value;
      }
      const copied = rest.copy(result, at);
      rest = rest.subarray(copied);
      at += copied;
    }
    return result;
  };
}
