/**
 * Encodes events as forward protocol entries: `[time, {name: value}]`, with the time as extension 0 (seconds and
 * nanoseconds, 4 bytes each).
 */
import { MsgpackWriter } from '../../../lib/msgpack/index.ts';
import type { FieldValue, LogRecord, LogSource } from '../../record.ts';
import { encodeSafely } from '../event/encode-safely.ts';
import { idField, ownFields, sourceForm } from '../event/event-form.ts';

const second = 1_000_000_000n;
/** The last second that the protocol can express. Later seconds are clamped to it. */
const maxSeconds = 2 ** 32 - 1;

/** The keys and values that nearly every event has, encoded once. */
const messageName = texts('message');
const streamParts = {
  stdout: texts('stream', 'stdout', idField),
  stderr: texts('stream', 'stderr', idField),
  '': texts(idField),
} as const;

interface SourcePart {
  readonly entries: number;
  readonly bytes: Buffer;
}

export class EventEncoder {
  readonly #writer = new MsgpackWriter();
  readonly #sources = new WeakMap<LogSource, SourcePart>();
  /** The previous event's second, which is usually unchanged. */
  #seconds = 0;
  #secondNs = 0n;

  /** Returns the concatenated entries of the records at these indexes. */
  encode(records: readonly LogRecord[], places: readonly number[]): Buffer {
    const chosen = places.map((place) => records[place]!);
    return encodeSafely(chosen, (some) => this.#entries(some));
  }

  #entries(records: readonly LogRecord[]): Buffer {
    // Discard any bytes that a failed attempt has left in the writer.
    this.#writer.take();
    for (const record of records) this.#entry(record);
    return this.#writer.take();
  }

  #entry(record: LogRecord): void {
    const writer = this.#writer;
    const { source, timeNs, text, stream } = record;
    const common = this.#sources.get(source) ?? this.#encodeSource(source);
    const own = ownFields(record);
    const names = Object.keys(own);
    let nanoseconds = Number(timeNs - this.#secondNs);
    if (nanoseconds < 0 || nanoseconds >= 1e9) {
      this.#seconds = Number(timeNs / second);
      this.#secondNs = BigInt(this.#seconds) * second;
      nanoseconds = Number(timeNs - this.#secondNs);
    }
    writer.array(2);
    writer.extension8(0, Math.min(Math.max(this.#seconds, 0), maxSeconds), Math.max(nanoseconds, 0));
    writer.map(common.entries + names.length + 1 + (text === '' ? 0 : 1) + (stream === '' ? 0 : 1));
    if (text !== '') {
      writer.raw(messageName);
      writer.text(text);
    }
    writer.raw(streamParts[stream]);
    writer.text(record.id);
    writer.raw(common.bytes);
    for (const name of names) {
      writer.text(name);
      writeValue(writer, own[name]!);
    }
  }

  #encodeSource(source: LogSource): SourcePart {
    const writer = new MsgpackWriter();
    const form = Object.entries(sourceForm(source));
    for (const [name, value] of form) {
      writer.text(name);
      writeValue(writer, value);
    }
    const part = { entries: form.length, bytes: writer.take() };
    this.#sources.set(source, part);
    return part;
  }
}

function texts(...all: string[]): Buffer {
  const writer = new MsgpackWriter();
  for (const text of all) writer.text(text);
  return writer.take();
}

function writeValue(writer: MsgpackWriter, value: FieldValue): void {
  if (typeof value === 'string') writer.text(value);
  else if (typeof value === 'number') writer.number(value);
  else if (typeof value === 'boolean') writer.boolean(value);
  else if (value === null || value === undefined) writer.nil();
  else if (Array.isArray(value)) {
    writer.array(value.length);
    for (const one of value) writeValue(writer, one);
  } else {
    const entries = Object.entries(value);
    writer.map(entries.length);
    for (const [name, one] of entries) {
      writer.text(name);
      writeValue(writer, one);
    }
  }
}
