/**
 * Encodes a batch as forward protocol messages, one per tag: PackedForward, or CompressedPackedForward with gzip. A
 * chunk's ID is derived from the batch ID and the tag, so a resent chunk keeps its ID.
 */
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { MsgpackWriter } from '../../../lib/msgpack/index.ts';
import type { LogRecord } from '../../record.ts';
import type { SourceTemplate } from '../event/template.ts';
import type { EventEncoder } from './encode-events.ts';

/** On logs, gzip level 1 compresses nearly as well as the default, for a third of the CPU. */
const level = 1;
const compress = promisify(gzip);

export interface Chunk {
  /** 128 bits, base64. */
  readonly id: string;
  /** The indexes of the chunk's events in the batch. */
  readonly places: readonly number[];
  readonly message: Buffer;
}

export interface ChunkOptions {
  readonly tag: SourceTemplate;
  readonly isCompressed: boolean;
  /** Whether to request an acknowledgment. */
  readonly isAcknowledged: boolean;
}

export async function makeChunks(
  records: readonly LogRecord[],
  batchId: string,
  encoder: EventEncoder,
  { tag, isCompressed, isAcknowledged }: ChunkOptions,
): Promise<Chunk[]> {
  const byTag = new Map<string, number[]>();
  for (let place = 0; place < records.length; place++) {
    const name = tag.of(records[place]!.source);
    const places = byTag.get(name);
    if (places) places.push(place);
    else byTag.set(name, [place]);
  }
  const chunks: Chunk[] = [];
  for (const [name, places] of byTag) {
    const entries = encoder.encode(records, places);
    const packed = isCompressed ? await compress(entries, { level }) : entries;
    const id = createHash('sha256').update(`${batchId}\n${name}`).digest().toString('base64', 0, 16);
    const options = {
      size: places.length,
      ...(isAcknowledged && { chunk: id }),
      ...(isCompressed && { compressed: 'gzip' }),
    };
    chunks.push({ id, places, message: messageOf(name, packed, options) });
  }
  return chunks;
}

function messageOf(tag: string, packed: Buffer, options: Readonly<Record<string, string | number>>): Buffer {
  const writer = new MsgpackWriter();
  writer.array(3);
  writer.text(tag);
  writer.binary(packed);
  const entries = Object.entries(options);
  writer.map(entries.length);
  for (const [name, value] of entries) {
    writer.text(name);
    if (typeof value === 'string') writer.text(value);
    else writer.number(value);
  }
  return writer.take();
}
