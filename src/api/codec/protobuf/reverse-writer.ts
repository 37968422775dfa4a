/**
 * Writes protobuf backwards, so that the length of a message is known when it must be written. This needs one pass and
 * one buffer. Callers write a field's value before its tag, and fields from the highest number to the lowest.
 */

const initialBytes = 64 * 1024;
/** A buffer that grew beyond this is not kept for the next message. */
const keptBytes = 1024 * 1024;
/** ASCII strings up to this length are copied character by character, which is cheaper than a `Buffer` call. */
const shortString = 48;

export class ReverseWriter {
  #buffer = Buffer.allocUnsafeSlow(initialBytes);
  #start = initialBytes;

  /** Returns the number of bytes written. The difference of two marks is a length. */
  mark(): number {
    return this.#buffer.length - this.#start;
  }

  /** Returns a copy of everything written so far, and empties the writer. */
  finish(): Buffer {
    const bytes = Buffer.from(this.#buffer.subarray(this.#start));
    if (this.#buffer.length > keptBytes) this.#buffer = Buffer.allocUnsafeSlow(initialBytes);
    this.#start = this.#buffer.length;
    return bytes;
  }

  /** Discards everything written so far, for use after a failure. */
  reset(): void {
    this.#start = this.#buffer.length;
  }

  #reserve(bytes: number): number {
    if (this.#start < bytes) this.#grow(bytes);
    this.#start -= bytes;
    return this.#start;
  }

  #grow(bytes: number): void {
    const written = this.#buffer.length - this.#start;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#buffer.length * 2, written + bytes));
    this.#buffer.copy(grown, grown.length - written, this.#start);
    this.#start = grown.length - written;
    this.#buffer = grown;
  }

  byte(value: number): void {
    const at = this.#reserve(1);
    this.#buffer[at] = value;
  }

  /** Writes a safe integer. Negative values take ten bytes, as for int32 and int64. */
  varint(value: number): void {
    if (value >= 0 && value < 0x80) this.byte(value);
    else if (value >= 0 && value <= 0x7fffffff) this.#smallVarint(value);
    else this.#bigVarint(BigInt.asUintN(64, BigInt(value)));
  }

  #smallVarint(value: number): void {
    const size = value < 0x4000 ? 2 : value < 0x200000 ? 3 : value < 0x10000000 ? 4 : 5;
    let at = this.#reserve(size);
    let rest = value;
    while (rest >= 0x80) {
      this.#buffer[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    this.#buffer[at] = rest;
  }

  #bigVarint(value: bigint): void {
    const bytes: number[] = [];
    let rest = value;
    for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
    bytes.push(Number(rest));
    let at = this.#reserve(bytes.length);
    for (const byte of bytes) this.#buffer[at++] = byte;
  }

  /** Writes length-prefixed UTF-8. */
  string(text: string): void {
    const { length } = text;
    if (length <= shortString && this.#ascii(text, length)) {
      this.varint(length);
      return;
    }
    const bytes = Buffer.byteLength(text);
    const at = this.#reserve(bytes);
    if (bytes === length) this.#buffer.write(text, at, bytes, 'latin1');
    else this.#buffer.write(text, at, bytes, 'utf8');
    this.varint(bytes);
  }

  /** Writes ASCII text without a length prefix. Returns false and writes nothing if the text is not ASCII. */
  #ascii(text: string, length: number): boolean {
    const at = this.#reserve(length);
    const buffer = this.#buffer;
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index);
      if (code > 0x7f) {
        this.#start += length;
        return false;
      }
      buffer[at + index] = code;
    }
    return true;
  }

  /** Writes length-prefixed bytes. */
  bytes(bytes: Uint8Array): void {
    this.raw(bytes);
    this.varint(bytes.length);
  }

  raw(bytes: Uint8Array): void {
    const at = this.#reserve(bytes.length);
    this.#buffer.set(bytes, at);
  }

  double(value: number): void {
    const at = this.#reserve(8);
    this.#buffer.writeDoubleLE(value, at);
  }

  /** Writes the length prefix for everything written since `mark`. */
  length(mark: number): void {
    this.varint(this.mark() - mark);
  }
}
