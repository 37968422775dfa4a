/**
 * Encodes MessagePack (github.com/msgpack/msgpack) values one after another into a buffer. A container starts with its
 * element count. A string gets the shortest header that is certain to fit, so it is encoded only once; decoders accept
 * any header size.
 */
const largestKept = 1 << 20;

export class MsgpackWriter {
  #buffer: Buffer = Buffer.allocUnsafe(4_096);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** Returns a copy of the written bytes and resets the writer. */
  take(): Buffer {
    const written = Buffer.from(this.#buffer.subarray(0, this.#length));
    this.#length = 0;
    if (this.#buffer.length > largestKept) this.#buffer = Buffer.allocUnsafe(4_096);
    return written;
  }

  map(size: number): void {
    this.#container(size, 0x80, 0xde);
  }

  array(size: number): void {
    this.#container(size, 0x90, 0xdc);
  }

  text(value: string): void {
    const { length } = value;
    // UTF-8 takes at most three bytes per UTF-16 code unit.
    this.#reserve(length * 3 + 5);
    const header = length <= 10 ? 1 : length <= 85 ? 2 : length <= 21_845 ? 3 : 5;
    const bytes = this.#buffer.write(value, this.#length + header, 'utf8');
    if (header === 1) this.#buffer[this.#length] = 0xa0 | bytes;
    else this.#sized(0xd9, header - 1, bytes);
    this.#length += header + bytes;
  }

  binary(value: Uint8Array): void {
    this.#reserve(value.length + 5);
    const header = value.length <= 0xff ? 2 : value.length <= 0xffff ? 3 : 5;
    this.#sized(0xc4, header - 1, value.length);
    this.#length += header;
    this.raw(value);
  }

  /** Writes safe integers as integers, and other numbers, including -0, as doubles. */
  number(value: number): void {
    this.#reserve(9);
    if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
      this.#buffer[this.#length] = 0xcb;
      this.#length = this.#buffer.writeDoubleBE(value, this.#length + 1);
    } else if (value >= 0 && value <= 0x7f) this.#buffer[this.#length++] = value;
    else if (value < 0 && value >= -32) this.#buffer[this.#length++] = value + 256;
    else if (value >= 0 && value <= 0xffffffff) {
      this.#buffer[this.#length] = 0xce;
      this.#length = this.#buffer.writeUInt32BE(value, this.#length + 1);
    } else {
      this.#buffer[this.#length] = 0xd3;
      this.#length = this.#buffer.writeBigInt64BE(BigInt(value), this.#length + 1);
    }
  }

  boolean(value: boolean): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = value ? 0xc3 : 0xc2;
  }

  nil(): void {
    this.#reserve(1);
    this.#buffer[this.#length++] = 0xc0;
  }

  /** Writes an 8-byte extension from two 32-bit numbers. */
  extension8(type: number, high: number, low: number): void {
    this.#reserve(10);
    this.#buffer[this.#length] = 0xd7;
    this.#buffer[this.#length + 1] = type;
    this.#buffer.writeUInt32BE(high, this.#length + 2);
    this.#length = this.#buffer.writeUInt32BE(low, this.#length + 6);
  }

  /** Appends values that are already encoded. */
  raw(values: Uint8Array): void {
    this.#reserve(values.length);
    this.#buffer.set(values, this.#length);
    this.#length += values.length;
  }

  /** Writes the type byte followed by a length of 1, 2 or 4 bytes. */
  #sized(firstType: number, lengthBytes: number, length: number): void {
    this.#buffer[this.#length] = firstType + (lengthBytes === 4 ? 2 : lengthBytes - 1);
    this.#buffer.writeUIntBE(length, this.#length + 1, lengthBytes);
  }

  #container(size: number, small: number, type16: number): void {
    this.#reserve(5);
    if (size <= 15) this.#buffer[this.#length++] = small | size;
    else {
      this.#buffer[this.#length] = size <= 0xffff ? type16 : type16 + 1;
      this.#length = this.#buffer.writeUIntBE(size, this.#length + 1, size <= 0xffff ? 2 : 4);
    }
  }

  #reserve(size: number): void {
    const needed = this.#length + size;
    if (needed <= this.#buffer.length) return;
    const larger = Buffer.allocUnsafe(Math.max(this.#buffer.length * 2, needed));
    larger.set(this.#buffer.subarray(0, this.#length));
    this.#buffer = larger;
  }
}
