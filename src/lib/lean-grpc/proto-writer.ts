import type { Message, Pieces } from './pieces.ts';

/** Lengths below this take one byte. */
const shortLength = 0x80;
/** Scratch space for encoding 64-bit numbers, several times faster than Buffer's methods. */
const eight = new DataView(new ArrayBuffer(8));

/**
 * Writes protobuf's wire format without a schema. The writer is reusable: the view from {@link finish} is valid until
 * the next message begins.
 */
export class ProtoWriter {
  /** The deferred fields passed to {@link later}, each with its offset in the buffer. */
  #later: { position: number; readonly pieces: Pieces }[] = [];
  #buffer: Buffer = Buffer.allocUnsafe(4_096);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  begin(): this {
    this.#length = 0;
    if (this.#later.length > 0) this.#later = [];
    return this;
  }

  /**
   * Adds fields that are generated when the message is sent. The message must then be completed with
   * {@link finishLarge}.
   */
  later(pieces: Pieces): void {
    this.#later.push({ position: this.#length, pieces });
  }

  finishLarge(): Message {
    const written = this.finish();
    if (this.#later.length === 0) return written;
    const later = this.#later;
    this.#later = [];
    // Copy the bytes, because this message may still be queued when the writer is reused.
    const own = Buffer.from(written);
    return {
      length: later.reduce((sum, { pieces }) => sum + pieces.length, own.length),
      heldBytes: later.reduce((sum, { pieces }) => sum + pieces.heldBytes, own.length),
      *read() {
        let start = 0;
        for (const { position, pieces } of later) {
          if (position > start) yield own.subarray(start, position);
          yield* { [Symbol.iterator]: () => pieces.read() };
          start = position;
        }
        if (start < own.length) yield own.subarray(start);
      },
    };
  }

  finish(): Uint8Array {
    const written = this.#buffer.subarray(0, this.#length);
    // Release the buffer after a very large message.
    if (this.#buffer.length > 1 << 20) this.#buffer = Buffer.allocUnsafe(4_096);
    return written;
  }

  /** Writes an int64 or uint64 of magnitude up to 2^53. The default value 0 is omitted. */
  number(field: number, value: number): void {
    if (value === 0) return;
    this.#tag(field, 0);
    this.varint(value);
  }

  /** Writes the number even if it is 0, as a oneof member requires. */
  explicitNumber(field: number, value: number): void {
    this.#tag(field, 0);
    this.varint(value);
  }

  bigint(field: number, value: bigint): void {
    if (value === 0n) return;
    this.#tag(field, 0);
    this.#varint64(value);
  }

  bool(field: number, value: boolean): void {
    if (!value) return;
    this.#tag(field, 0);
    this.#reserve(1);
    this.#buffer[this.#length++] = 1;
  }

  bytes(field: number, value: Uint8Array): void {
    if (value.length === 0) return;
    this.#tag(field, 2);
    this.varint(value.length);
    this.raw(value);
  }

  /** Writes a string in which each character is one byte. */
  byteString(field: number, value: string): void {
    if (value.length === 0) return;
    this.#tag(field, 2);
    this.varint(value.length);
    this.#reserve(value.length);
    this.#length += this.#buffer.write(value, this.#length, 'latin1');
  }

  text(field: number, value: string): void {
    if (value !== '') this.explicitText(field, value);
  }

  /** Writes the string even if it is empty, as a oneof member requires. */
  explicitText(field: number, value: string): void {
    this.#tag(field, 2);
    if (value.length < shortLength && this.#writeAscii(value)) return;
    const size = Buffer.byteLength(value);
    this.varint(size);
    this.#reserve(size);
    this.#length += this.#buffer.write(value, this.#length, 'utf8');
  }

  /**
   * Writes the length and bytes of an ASCII string shorter than `shortLength`, which is faster than two native calls.
   * For a non-ASCII string, it leaves the message unchanged and returns false.
   */
  #writeAscii(value: string): boolean {
    const { length } = value;
    this.#reserve(1 + length);
    const buffer = this.#buffer;
    let at = this.#length;
    buffer[at++] = length;
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i);
      if (code >= 0x80) return false;
      buffer[at++] = code;
    }
    this.#length = at;
    return true;
  }

  fixed64(field: number, value: bigint): void {
    this.#tag(field, 1);
    this.#reserve(8);
    eight.setBigUint64(0, value, true);
    for (let i = 0; i < 8; i++) this.#buffer[this.#length++] = eight.getUint8(i);
  }

  double(field: number, value: number): void {
    this.#tag(field, 1);
    this.#reserve(8);
    this.#length = this.#buffer.writeDoubleLE(value, this.#length);
  }

  /** Starts a nested message, which is written even if empty. Returns the offset to pass to {@link close}. */
  open(field: number): number {
    this.#tag(field, 2);
    this.#reserve(1);
    return ++this.#length;
  }

  close(start: number): void {
    const here = this.#length - start;
    const size = this.#later.length === 0 ? here : here + this.#laterBytes(start);
    const lengthBytes = varintBytes(size);
    if (lengthBytes > 1) {
      this.#reserve(lengthBytes - 1);
      this.#buffer.copyWithin(start + lengthBytes - 1, start, this.#length);
      for (const one of this.#later) if (one.position >= start) one.position += lengthBytes - 1;
    }
    this.#length = start - 1;
    this.varint(size);
    this.#length = start + lengthBytes - 1 + here;
  }

  /** Returns the size of the deferred fields at or after `start`. */
  #laterBytes(start: number): number {
    return this.#later.reduce((sum, { position, pieces }) => (position >= start ? sum + pieces.length : sum), 0);
  }

  raw(value: Uint8Array): void {
    this.#reserve(value.length);
    this.#buffer.set(value, this.#length);
    this.#length += value.length;
  }

  varint(value: number): void {
    this.#reserve(10);
    if (value >= 0 && value < 0x80) {
      this.#buffer[this.#length++] = value;
      return;
    }
    if (value < 0) {
      this.#varint64(BigInt(value));
      return;
    }
    while (value >= 0x80) {
      this.#buffer[this.#length++] = (value % 0x80) | 0x80;
      value = Math.floor(value / 0x80);
    }
    this.#buffer[this.#length++] = value;
  }

  #varint64(value: bigint): void {
    this.#reserve(10);
    let rest = BigInt.asUintN(64, value);
    while (rest >= 0x80n) {
      this.#buffer[this.#length++] = Number(rest & 0x7fn) | 0x80;
      rest >>= 7n;
    }
    this.#buffer[this.#length++] = Number(rest);
  }

  #tag(field: number, wireType: number): void {
    this.varint(field * 8 + wireType);
  }

  #reserve(size: number): void {
    const needed = this.#length + size;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#buffer.length * 2, needed));
    larger.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = larger;
  }
}

/** Returns the encoded size of a number from 0 to 2^53. */
export function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}
