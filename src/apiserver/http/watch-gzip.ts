/**
 * Writes one gzip stream (RFC 1952) for a streaming list. The initial objects are compressed. Later events are sent as
 * uncompressed "stored" blocks (RFC 1951, 3.2.4), so an open watch needs no compressor and each event costs only a
 * checksum.
 */
import { promisify } from 'node:util';
import { constants, crc32, deflateRaw } from 'node:zlib';

const deflate = promisify(deflateRaw);
const maxStoredBytes = 0xffff;

export class WatchGzip {
  static readonly header = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]);
  #checksum = 0;
  #bytes = 0;

  compress(chunk: Buffer): Promise<Buffer> {
    this.#count(chunk);
    return deflate(chunk, { level: constants.Z_BEST_SPEED, finishFlush: constants.Z_SYNC_FLUSH });
  }

  store(chunk: Buffer): Buffer {
    this.#count(chunk);
    const parts: Buffer[] = [];
    for (let at = 0; at < chunk.length; at += maxStoredBytes) {
      const block = chunk.subarray(at, at + maxStoredBytes);
      parts.push(blockHeader(block.length), block);
    }
    // Appends an empty block, because Go's gzip reader returns buffered data only when it reaches one.
    return Buffer.concat([...parts, blockHeader(0)]);
  }

  trailer(): Buffer {
    const sums = Buffer.alloc(8);
    sums.writeUInt32LE(this.#checksum, 0);
    sums.writeUInt32LE(this.#bytes, 4);
    return Buffer.concat([blockHeader(0, true), sums]);
  }

  #count(chunk: Buffer): void {
    if (chunk.length > 0) this.#checksum = crc32(chunk, this.#checksum);
    this.#bytes = (this.#bytes + chunk.length) % 2 ** 32;
  }
}

function blockHeader(length: number, isLast = false): Buffer {
  return Buffer.from([Number(isLast), length & 0xff, length >> 8, ~length & 0xff, (~length >> 8) & 0xff]);
}
