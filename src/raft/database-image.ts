/**
 * The files of a minimal RocksDB database: a manifest without tables and a write-ahead log that holds all rows. Older
 * versions of RocksDB can open it too, whereas the binding writes only tables of its own version's format.
 *  Both files have RocksDB's log format ("Write Ahead Log File Format" in its wiki): blocks of 32 KiB, and records cut
 *  into fragments that do not cross a block. Little-endian:
 *
 * ```
 * fragment   u32 masked CRC-32C of type and data, u16 length, u8 type, data
 * manifest   one record of tagged fields
 * row        u64 sequence number, u32 count (1), u8 put (1), varint length, key, varint length, value
 * ```
 */
import type { Row } from './log-database.ts';

export const imageManifestName = 'MANIFEST-000001';
export const imageWalName = '000002.log';

const blockBytes = 32 << 10;
const headerBytes = 7;
const fragmentTypes = { full: 1, first: 2, middle: 3, last: 4 };
const tags = { comparator: 1, logNumber: 2, nextFileNumber: 3, lastSequence: 4 };

/** RocksDB refuses a database that names a different comparator, and quotes that name in its error. */
export function encodeManifest(comparator = 'leveldb.BytewiseComparator'): Iterable<Buffer> {
  const numbers = Buffer.of(tags.logNumber, 2, tags.nextFileNumber, 3, tags.lastSequence, 0);
  return frame([Buffer.concat([Buffer.of(tags.comparator), ...withLength(Buffer.from(comparator)), numbers])]);
}

export function encodeWal(rows: Iterable<Row>): Iterable<Buffer> {
  return frame(batches(rows));
}

function* batches(rows: Iterable<Row>): Generator<Buffer> {
  let sequence = 0;
  for (const { key, value } of rows) {
    const head = Buffer.alloc(13);
    head.writeUIntLE(++sequence, 0, 6);
    head.writeUInt32LE(1, 8);
    head.writeUInt8(1, 12);
    yield Buffer.concat([head, ...withLength(key), ...withLength(value)]);
  }
}

function withLength(bytes: Buffer): Buffer[] {
  const varint: number[] = [];
  let rest = bytes.length;
  for (; rest >= 0x80; rest >>>= 7) varint.push((rest & 0x7f) | 0x80);
  return [Buffer.of(...varint, rest), bytes];
}

/** Frames the records in RocksDB's log format and yields 32 KiB blocks. The last block may be shorter. */
function* frame(records: Iterable<Buffer>): Generator<Buffer> {
  const { full, first, middle, last } = fragmentTypes;
  let block = Buffer.alloc(blockBytes);
  let used = 0;
  for (const record of records) {
    for (let done = 0, isFirst = true; done < record.length; isFirst = false) {
      if (blockBytes - used < headerBytes) {
        yield block;
        block = Buffer.alloc(blockBytes);
        used = 0;
      }
      const length = record.copy(block, used + headerBytes, done);
      const end = used + headerBytes + length;
      done += length;
      block.writeUInt16LE(length, used + 4);
      if (done === record.length) block[used + 6] = isFirst ? full : last;
      else block[used + 6] = isFirst ? first : middle;
      block.writeUInt32LE(maskedCrc32c(block.subarray(used + 6, end)), used);
      used = end;
    }
  }
  yield block.subarray(0, used);
}

const crcTable = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  return crc;
});

function maskedCrc32c(bytes: Buffer): number {
  let crc = -1;
  for (let at = 0; at < bytes.length; at++) crc = (crc >>> 8) ^ crcTable[(crc ^ bytes[at]!) & 0xff]!;
  crc = ~crc;
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
