/**
 * Decodes a message of Fluentd's forward protocol v1 in any of its modes:
 *
 *     Message                  [tag, time, record, options]
 *     Forward                  [tag, [[time, record], …], options]
 *     PackedForward            [tag, bytes of concatenated entries, options]
 *     CompressedPackedForward  the same, compressed
 *
 * Times are seconds, or extension 0 with nanoseconds; Fluent Bit may send `[time, metadata]` instead.
 */
import { promisify } from 'node:util';
import { gunzip, zstdDecompress } from 'node:zlib';
import {
  MsgpackError,
  type MsgpackMap,
  MsgpackReader,
  type MsgpackValue,
  scalarText,
} from '../../lib/msgpack/index.ts';

const unpackers = { gzip: promisify(gunzip), zstd: promisify(zstdDecompress) } as const;
const nil = 0xc0;
/**
 * The largest time, in seconds, that the protocol can express. A larger value is probably in another unit, and is
 * replaced by the time of receipt.
 */
const maxSeconds = 2 ** 32 - 1;
const nsPerSecond = 1_000_000_000;

export interface ForwardEntry {
  /** Undefined if the sender gave no valid time. */
  readonly timeNs: bigint | undefined;
  readonly fields: MsgpackMap;
}

export interface ForwardMessage {
  readonly tag: string;
  /**
   * Decoded lazily, and iterable only once. An invalid entry is undefined.
   *
   * @throws MsgpackError during iteration
   */
  readonly entries: Iterable<ForwardEntry | undefined>;
  /** The ID to acknowledge, if the sender requested an acknowledgment. */
  readonly chunk: string | undefined;
}

/**
 * Returns undefined for a heartbeat.
 *
 * @throws MsgpackError, or an Error from zlib
 */
export async function readForwardMessage(bytes: Buffer, maxUnpackedBytes: number): Promise<ForwardMessage | undefined> {
  if (bytes[0] === nil) return undefined;
  // Read strings as bytes, because old senders encode the binary packed entries as a string.
  const head = new MsgpackReader(bytes, 'bytes');
  const size = head.enterArray();
  if (!size || !head.isAtBytes) throw new MsgpackError('the message is not an array that begins with a tag');
  const tag = String(head.read());
  if (head.isAtBytes) {
    const packed = head.read() as Buffer;
    const options = size > 2 ? optionsOf(head.read()) : {};
    const algorithm = scalarText(options.compressed ?? 'text', 'the option "compressed"');
    if (algorithm === 'text') return messageOf(tag, readAll(packed), options);
    if (algorithm !== 'gzip' && algorithm !== 'zstd')
      throw new MsgpackError(`entries are compressed with ${algorithm}; only gzip and zstd are supported`);
    return messageOf(tag, readAll(await unpackers[algorithm](packed, { maxOutputLength: maxUnpackedBytes })), options);
  }
  const message = new MsgpackReader(bytes).read() as readonly MsgpackValue[];
  const [, second, third, fourth] = message;
  return Array.isArray(second)
    ? messageOf(tag, second, optionsOf(third))
    : messageOf(tag, [[second!, third ?? null]], optionsOf(fourth));
}

function* readAll(packed: Buffer): Generator<MsgpackValue> {
  const reader = new MsgpackReader(packed);
  while (!reader.isAtEnd) yield reader.read();
}

function messageOf(tag: string, values: Iterable<MsgpackValue>, options: MsgpackMap): ForwardMessage {
  const chunk = options.chunk === undefined ? undefined : scalarText(options.chunk, 'the option "chunk"');
  return { tag, entries: entriesOf(values), chunk };
}

function* entriesOf(values: Iterable<MsgpackValue>): Generator<ForwardEntry | undefined> {
  for (const value of values) {
    const [time, fields] = Array.isArray(value) ? value : [];
    yield isMap(fields) ? { timeNs: timeOf(Array.isArray(time) ? time[0] : time), fields } : undefined;
  }
}

function optionsOf(value: MsgpackValue | undefined): MsgpackMap {
  return isMap(value) ? value : {};
}

export function isMap(value: MsgpackValue | undefined): value is MsgpackMap {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === null;
}

function timeOf(time: MsgpackValue | undefined): bigint | undefined {
  if (typeof time === 'number' && time > 0 && time <= maxSeconds) {
    const seconds = Math.floor(time);
    return BigInt(seconds) * BigInt(nsPerSecond) + BigInt(Math.round((time - seconds) * nsPerSecond));
  }
  if (typeof time !== 'object' || time === null || !('extension' in time)) return undefined;
  const { extension, bytes } = time as { extension: number; bytes: Buffer };
  if (extension !== 0 || bytes.length !== 8) return undefined;
  const timeNs = BigInt(bytes.readUInt32BE(0)) * BigInt(nsPerSecond) + BigInt(bytes.readUInt32BE(4));
  return timeNs === 0n ? undefined : timeNs;
}
