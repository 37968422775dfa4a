/**
 * Per-block checksums of a blob, so that a partial read detects damage before it serves any byte of the block. They are
 * stored in a file next to the blob:
 *
 *   "TSUM" · version (1 byte) · 3 bytes 0 · size of the blob (8 bytes) · CRC-32 of each block of 1 MiB (4 bytes each) ·
 *   CRC-32 of all before
 *
 * Numbers are little-endian.
 */
import { crc32 } from 'node:zlib';

export const blockBytes = 1024 * 1024;

const magic = 'TSUM';
const version = 1;
const headBytes = 16;
const sumBytes = 4;

/** Computes the checksums incrementally. */
export class BlockSums {
  readonly #sums: number[] = [];
  #current = 0;
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  update(chunk: Uint8Array): void {
    for (let at = 0; at < chunk.length; ) {
      const room = blockBytes - (this.#sizeBytes % blockBytes);
      const part = chunk.subarray(at, at + room);
      this.#current = crc32(part, this.#current);
      this.#sizeBytes += part.length;
      at += part.length;
      if (this.#sizeBytes % blockBytes === 0) this.#endBlock();
    }
  }

  /** `update` must not be called afterwards. */
  encode(): Buffer {
    if (this.#sizeBytes % blockBytes !== 0) this.#endBlock();
    const bytes = Buffer.alloc(headBytes + sumBytes * (this.#sums.length + 1));
    bytes.write(magic, 'latin1');
    bytes.writeUInt8(version, magic.length);
    bytes.writeBigUInt64LE(BigInt(this.#sizeBytes), 8);
    for (const [index, sum] of this.#sums.entries()) bytes.writeUInt32LE(sum, headBytes + sumBytes * index);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, -sumBytes)), bytes.length - sumBytes);
    return bytes;
  }

  #endBlock(): void {
    this.#sums.push(this.#current);
    this.#current = 0;
  }
}

export interface KnownSums {
  readonly sizeBytes: number;
  isIntact(blockIndex: number, block: Uint8Array): boolean;
}

/** Returns undefined if the checksum file itself is damaged or has an unknown version. */
export function decodeSums(bytes: Buffer): KnownSums | undefined {
  if (bytes.length < headBytes + sumBytes || bytes.toString('latin1', 0, magic.length) !== magic) return undefined;
  if (bytes.readUInt8(magic.length) !== version) return undefined;
  const end = bytes.length - sumBytes;
  if (crc32(bytes.subarray(0, end)) !== bytes.readUInt32LE(end)) return undefined;
  const sizeBytes = Number(bytes.readBigUInt64LE(8));
  if (end - headBytes !== Math.ceil(sizeBytes / blockBytes) * sumBytes) return undefined;
  return {
    sizeBytes,
    isIntact: (index, block) => crc32(block) === bytes.readUInt32LE(headBytes + sumBytes * index),
  };
}
