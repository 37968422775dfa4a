/**
 * Records which parts of an image were written, according to the kernel's `block_rq_complete` events. It performs no
 * I/O.
 */

export interface ByteRange {
  readonly offset: number;
  readonly length: number;
}

const sectorBytes = 512;
const leastChunkBytes = 16 * 1024;
/** Bounds the map, which has one byte for each chunk. Larger images get larger chunks. */
const maxChunks = 16 * 1024 * 1024;
/** `block_rq_complete: 7,3 WS () 2048 + 8 [0]`. Newer kernels print the I/O priority before the error code. */
const eventPattern = /^(?:block_rq_complete: )?\d+,\d+ (\w+) \(.*?\) (\d+) \+ (\d+) /;

export class MissedWritesError extends Error {}

export class ChangedChunks {
  readonly #imageBytes: number;
  readonly #chunkBytes: number;
  readonly #isChanged: Uint8Array;
  #sectors = 0;
  #gap: string | undefined;

  constructor(imageBytes: number) {
    this.#imageBytes = imageBytes;
    this.#chunkBytes = Math.max(1, Math.ceil(imageBytes / maxChunks / leastChunkBytes)) * leastChunkBytes;
    this.#isChanged = new Uint8Array(Math.ceil(imageBytes / this.#chunkBytes));
  }

  /**
   * Every request except a read counts as a write. A line that is not an event, such as a notice of lost events, marks
   * a gap in the trace.
   */
  add(line: string): void {
    const [, kind, first, count] = eventPattern.exec(line) ?? [];
    if (kind === undefined) this.#gap ??= `the tracer reported "${line.slice(0, 100)}"`;
    if (kind === undefined || kind.includes('R') || count === '0') return;
    const [from, to] = [Number(first) * sectorBytes, (Number(first) + Number(count)) * sectorBytes];
    if (to > this.#imageBytes) this.#gap ??= 'the volume has grown';
    this.#isChanged.fill(1, Math.floor(from / this.#chunkBytes), Math.ceil(to / this.#chunkBytes));
    this.#sectors += Number(count);
  }

  /** Returns the ranges written since the last call. */
  take(): ByteRange[] {
    const ranges: ByteRange[] = [];
    for (let first = this.#isChanged.indexOf(1); first >= 0; first = this.#isChanged.indexOf(1, first)) {
      const next = this.#isChanged.indexOf(0, first);
      const end = next < 0 ? this.#isChanged.length : next;
      this.#isChanged.fill(0, first, end);
      const offset = first * this.#chunkBytes;
      ranges.push({ offset, length: Math.min(end * this.#chunkBytes, this.#imageBytes) - offset });
    }
    return ranges;
  }

  /**
   * `countedSectors` is the number of written sectors in the device's statistics. @throws MissedWritesError unless
   * every write was seen
   */
  requireComplete(countedSectors: number): void {
    if (this.#sectors < countedSectors)
      this.#gap ??= `only ${this.#sectors} of ${countedSectors} written sectors were traced`;
    if (this.#gap !== undefined) throw new MissedWritesError(`the write trace is incomplete: ${this.#gap}`);
  }
}
