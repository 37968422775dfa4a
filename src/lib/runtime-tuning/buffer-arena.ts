const slabBytes = 64 * 1024;
/** Buffers larger than this fraction of a slab get their own allocation. */
const maxPart = 1 / 4;

/**
 * Copies bytes that will be retained for a while. Node.js allocates small Buffers from 64 KiB pools, and one retained
 * Buffer keeps its whole pool alive. In an arena, a copy shares its slab only with the copies made just before and
 * after it.
 */
export class BufferArena {
  #slab = Buffer.alloc(0);
  #used = 0;

  put(bytes: Uint8Array): Buffer {
    return this.write(bytes.length, (target) => {
      target.set(bytes);
      return bytes.length;
    });
  }

  /** `fill` writes at most `length` bytes at the start of `target`, and returns the number written. */
  write(length: number, fill: (target: Buffer) => number): Buffer {
    if (length > slabBytes * maxPart) {
      const own = Buffer.allocUnsafeSlow(length);
      return own.subarray(0, fill(own));
    }
    if (this.#used + length > this.#slab.length) {
      this.#slab = Buffer.allocUnsafeSlow(slabBytes);
      this.#used = 0;
    }
    const begin = this.#used;
    this.#used += fill(this.#slab.subarray(begin, begin + length));
    return this.#slab.subarray(begin, this.#used);
  }
}
