/**
 * Packs several commands into one log entry. An entry costs each member more than a command does, so the writes of one
 * event loop turn are replicated together. Each command is applied separately and in order, as if it had its own entry.
 *
 *   batch      = 0x80 (length command)*   at least two commands; each starts with its format, which is below 0x80
 *   compressed = 0x81 length frame        a batch of that length, as a Zstandard frame (RFC 8878)
 *
 * Objects that are written together are similar: a hundred pods compress to a fiftieth, on the network and in the log.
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

/** Returns the length of a log entry's data: for a compressed batch, its length after decompression. */
export function plainLength(bytes: Uint8Array): number {
  return bytes[0] === compressedMarker ? readHead(bytes).length : bytes.length;
}

/**
 * Returns the commands of a batch as views into `bytes`, or into its decompressed form.
 *
 * @throws StoreError invalid
 */
export function splitBatch(bytes: Uint8Array): Uint8Array[] {
  const reader = new ByteReader(bytes[0] === compressedMarker ? decompress(bytes) : bytes);
  if (reader.byte() !== marker) reader.fail('no batch');
  const commands: Uint8Array[] = [];
  while (!reader.atEnd) {
    if (commands.length === maxBatchCommands) reader.fail(`the batch has more than ${maxBatchCommands} commands`);
    commands.push(reader.view());
  }
  return commands;
}

function readHead(bytes: Uint8Array): { readonly length: number; readonly reader: ByteReader } {
  const reader = new ByteReader(bytes);
  reader.byte();
  const length = reader.number();
  if (length === 0 || length > maxCommandBytes) reader.fail(`the batch declares an invalid length of ${length} bytes`);
  return { length, reader };
}

function decompress(bytes: Uint8Array): Uint8Array {
  const { length, reader } = readHead(bytes);
  // A chunk larger than the output lets zlib return it as a single buffer.
  const options = { chunkSize: length + constants.Z_MIN_CHUNK, maxOutputLength: length };
  let batch: Uint8Array;
  try {
    batch = zstdDecompressSync(bytes.subarray(reader.position), options);
  } catch (error) {
    return reader.fail(`the batch cannot be decompressed: ${(error as Error).message}`);
  }
  return batch.length === length
    ? batch
    : reader.fail(`the batch decompresses to ${batch.length} bytes instead of ${length}`);
}
