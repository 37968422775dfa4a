/**
 * Many commands in one entry of the log: an entry costs every member more than a command does, so writes of one turn of the event loop
 * travel together. Each is decided by itself, in order, as if it had an entry of its own.
 *
 *   batch      = 0x80 (length command)*      a command begins with its format, which is below 0x80; at least two commands
 *   compressed = 0x81 length frame           a batch of that length, as a frame of Zstandard (RFC 8878)
 *
 * Objects that are written together are much alike: a hundred pods take a fiftieth, on the network and in each member's log.
 */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { ByteReader, ByteWriter } from './bytes.ts';
import { maxBatchCommands, maxCommandBytes } from './limits.ts';

const marker = 0x80;
const compressedMarker = 0x81;
const quickly = { [constants.ZSTD_c_compressionLevel]: 1 };

export function isBatch(bytes: Uint8Array): boolean {
  return bytes[0] === marker || bytes[0] === compressedMarker;
}

export function encodeBatch(commands: readonly Uint8Array[]): Uint8Array {
  const overhead = 1 + commands.length * 4;
  const writer = new ByteWriter(commands.reduce((sum, command) => sum + command.length, overhead));
  writer.byte(marker);
  for (const command of commands) writer.bytes(command);
  return writer.finish();
}

export function compressBatch(batch: Uint8Array): Uint8Array {
  const head = new ByteWriter(16);
  head.byte(compressedMarker);
  head.number(batch.length);
  return Buffer.concat([head.finish(), zstdCompressSync(batch, { params: quickly, pledgedSrcSize: batch.length })]);
}

/** Of an entry of any kind, as if it were not compressed. */
export function plainLength(bytes: Uint8Array): number {
  return bytes[0] === compressedMarker ? readHead(bytes).length : bytes.length;
}

/** The commands, as parts of `bytes` or of what they stand for. @throws StoreError invalid */
export function splitBatch(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes[0] === compressedMarker ? decompress(bytes) : bytes);
  if (reader.byte() !== marker) reader.fail('no batch');
  const commands: Uint8Array[] = [];
  while (!reader.atEnd) {
    if (commands.length === maxBatchCommands) reader.fail(`a batch of more than ${maxBatchCommands} commands`);
    commands.push(reader.view());
  }
  return commands;
}

function readHead(bytes: Uint8Array): { readonly length: number; readonly reader: ByteReader } {
  const reader = new ByteReader(bytes);
  reader.byte();
  const length = reader.number();
  if (length === 0 || length > maxCommandBytes) reader.fail(`a batch of ${length} bytes`);
  return { length, reader };
}

function decompress(bytes: Uint8Array): Uint8Array {
  const { length, reader } = readHead(bytes);
  // With room to spare all comes in one piece.
  const options = { chunkSize: length + constants.Z_MIN_CHUNK, maxOutputLength: length };
  let batch: Uint8Array;
  try {
    batch = zstdDecompressSync(bytes.subarray(reader.position), options);
  } catch (error) {
    return reader.fail(`a batch that cannot be decompressed: ${(error as Error).message}`);
  }
  return batch.length === length ? batch : reader.fail(`a batch of ${batch.length} bytes instead of ${length}`);
}
