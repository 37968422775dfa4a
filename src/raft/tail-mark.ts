/**
 * An independent record of how far the log was synced. RocksDB's recovery stops at the first damaged record of its
 * write-ahead log. That is right for a write torn by a power loss, which was never acknowledged, but would silently
 * drop acknowledged entries after bit rot. A log that does not reach the mark has therefore lost acknowledged data.
 *
 * Format: the file TAIL in the log directory, little-endian:
 *
 * ```
 *  0  8 bytes  "TRITAIL1"
 *  8  u48      last index that was synced
 * 14  u48      its term
 * 20  u48      term of the hard state
 * 26  u48      vote
 * 32  u48      index of the recorded snapshot
 * 38  u32      CRC-32 of bytes 0 to 37
 * ```
 *
 * Invariant: everything that the mark records was synced before the mark was written. The mark is written after each
 * sync but not synced itself, so after a power loss it may be stale, but never ahead. Before a write that shortens the
 * log, the mark is lowered and synced. An unreadable mark is ignored.
 */
import { crc32 } from 'node:zlib';

export interface TailMark {
  readonly index: number;
  readonly indexTerm: number;
  readonly term: number;
  readonly vote: number;
  readonly snapshotIndex: number;
}

export const tailMarkBytes = 42;
const magic = Buffer.from('TRITAIL1');

export function encodeTailMark({ index, indexTerm, term, vote, snapshotIndex }: TailMark): Buffer {
  const bytes = Buffer.allocUnsafe(tailMarkBytes);
  let at = magic.copy(bytes);
  for (const value of [index, indexTerm, term, vote, snapshotIndex]) at = bytes.writeUIntLE(value, at, 6);
  bytes.writeUInt32LE(crc32(bytes.subarray(0, at)), at);
  return bytes;
}

export function decodeTailMark(bytes: Buffer): TailMark | undefined {
  if (bytes.length !== tailMarkBytes || !bytes.subarray(0, 8).equals(magic)) return undefined;
  if (crc32(bytes.subarray(0, 38)) !== bytes.readUInt32LE(38)) return undefined;
  const number = (position: number) => bytes.readUIntLE(8 + position * 6, 6);
  return { index: number(0), indexTerm: number(1), term: number(2), vote: number(3), snapshotIndex: number(4) };
}
