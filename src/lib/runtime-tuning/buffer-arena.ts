const shelfBytes = 64 * 1024;
/** Larger ones get memory of their own. */
const maxPart = 1 / 4;

/**
 * Copies of bytes that are to be kept for a while. Node.js cuts small Buffers out of pools of 64 KiB, and each that is kept keeps all of its pool. Here
 * only what was put down one after the other shares memory.
 */
export class BufferArena {
  #shelf = Buffer.alloc(0);
  #used = 0;

  put(bytes: Uint8Array): Buffer {
    return this.write(bytes.length, (target) => {
      target.set(bytes);
      return bytes.length;
    });
  }

  /** `fill`: writes from the beginning of the memory that it gets, at most `length` bytes, and returns how many. */
  write(length: number, fill: (target: Buffer) => number): Buffer {
    if (length > shelfBytes * maxPart) {
      const own = Buffer.allocUnsafeSlow(length);
      return own.subarray(0, fill(own));
    }
    if (this.#used + length > this.#shelf.length) {
      this.#shelf = Buffer.allocUnsafeSlow(shelfBytes);
      this.#used = 0;
    }
    const begin = this.#used;
    this.#used += fill(this.#shelf.subarray(begin, begin + length));
    return this.#shelf.subarray(begin, this.#used);
  }
}
