/**
 * Splits a MessagePack stream into its top-level values. It only counts the nested values still to come, so a value
 * that arrives in many chunks is scanned once, and is not decoded until it is complete.
 */
import { MsgpackError } from './msgpack-error.ts';

/** The maximum number of nested values per message. Decoded small values take far more memory than their encoding. */
const maxValues = 4_000_000;

export class MsgpackFrames {
  readonly #maxBytes: number;
  #buffer: Buffer = Buffer.alloc(0);
  #length = 0;
  /** The scan position. Inside a long string or binary, it points past the received data. */
  #at = 0;
  /** The number of values still needed to complete the top-level value. */
  #missing = 1;
  #values = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** The number of buffered bytes, which belong to an incomplete value once `push` has been fully iterated. */
  get waitingBytes(): number {
    return this.#length;
  }

  /**
   * Yields the values that are now complete. Each is a view into a reused buffer, so decode it before iterating
   * further.
   *
   * @throws MsgpackError
   */
  *push(piece: Buffer): Generator<Buffer> {
    this.#append(piece);
    let start = 0;
    while (this.#walk()) {
      const end = this.#at;
      if (end - start > this.#maxBytes) throw this.#tooLarge();
      yield this.#buffer.subarray(start, end);
      start = end;
      this.#missing = 1;
      this.#values = 0;
    }
    if (Math.max(this.#length, this.#at) - start > this.#maxBytes) throw this.#tooLarge();
    this.#buffer.copyWithin(0, start, this.#length);
    this.#length -= start;
    this.#at -= start;
    if (this.#length === 0) this.#buffer = Buffer.alloc(0);
  }

  #tooLarge(): MsgpackError {
    return new MsgpackError(`a MessagePack message is larger than the limit of ${this.#maxBytes} bytes`);
  }

  #append(piece: Buffer): void {
    const needed = this.#length + piece.length;
    if (this.#length === 0) this.#buffer = Buffer.from(piece);
    else {
      if (needed > this.#buffer.length) {
        const larger = Buffer.allocUnsafe(Math.max(needed, this.#buffer.length * 2));
        this.#buffer.copy(larger, 0, 0, this.#length);
        this.#buffer = larger;
      }
      piece.copy(this.#buffer, this.#length);
    }
    this.#length = needed;
  }

  /** Returns true if a complete top-level value ends at `#at`. */
  #walk(): boolean {
    while (this.#missing > 0) {
      if (this.#at >= this.#length) return false;
      const type = this.#buffer[this.#at]!;
      const lengthBytes = lengthBytesOf(type);
      if (this.#at + 1 + lengthBytes > this.#length) return false;
      const length = lengthBytes === 0 ? 0 : this.#buffer.readUIntBE(this.#at + 1, lengthBytes);
      this.#at += 1 + lengthBytes + payloadBytes(type, length);
      const inside = children(type, length);
      this.#missing += inside - 1;
      this.#values += inside;
      if (this.#values > maxValues)
        throw new MsgpackError(`a MessagePack message contains more than ${maxValues} values`);
    }
    return this.#at <= this.#length;
  }
}

/** Returns the size of the length field for a type byte. */
function lengthBytesOf(type: number): number {
  if (type >= 0xc4 && type <= 0xc6) return 1 << (type - 0xc4);
  if (type >= 0xc7 && type <= 0xc9) return 1 << (type - 0xc7);
  if (type >= 0xd9 && type <= 0xdb) return 1 << (type - 0xd9);
  if (type === 0xdc || type === 0xde) return 2;
  return type === 0xdd || type === 0xdf ? 4 : 0;
}

function payloadBytes(type: number, length: number): number {
  if (type >= 0xa0 && type <= 0xbf) return type & 0x1f;
  if ((type >= 0xc4 && type <= 0xc6) || (type >= 0xd9 && type <= 0xdb)) return length;
  // An extension has a type byte before its data.
  if (type >= 0xc7 && type <= 0xc9) return length + 1;
  if (type >= 0xd4 && type <= 0xd8) return (1 << (type - 0xd4)) + 1;
  if (type === 0xca) return 4;
  if (type === 0xcb) return 8;
  if (type >= 0xcc && type <= 0xcf) return 1 << (type - 0xcc);
  return type >= 0xd0 && type <= 0xd3 ? 1 << (type - 0xd0) : 0;
}

function children(type: number, length: number): number {
  if (type >= 0x80 && type <= 0x8f) return 2 * (type & 0x0f);
  if (type >= 0x90 && type <= 0x9f) return type & 0x0f;
  if (type === 0xdc || type === 0xdd) return length;
  return type === 0xde || type === 0xdf ? 2 * length : 0;
}
