/**
 * Stores values in slabs outside the JavaScript heap, filled one after another. A separate buffer per value would cost
 * about 350 extra bytes, and a view into a received message would retain the whole message. With a {@link ValueFile},
 * the newest slabs stay in memory and older ones are spilled to the file.
 *
 *   slab = value* ; each word-aligned and preceded by its CRC-32, which is computed when the slab is spilled
 *
 * A version's bytes may move: when compaction leaves a full slab sparse, its live values move to the newest slab. A
 * released version keeps its old slab readable for any remaining reader, and the garbage collector frees unreferenced
 * slabs. Invariant: a slab's `live` is the sum of its held versions' lengths, each with its checksum and rounded up to
 * a word.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../lib/assert.ts';
import { type Place, ValueFile, type ValueFileOptions, valueHeadBytes } from './value-file.ts';
import type { Version } from './version.ts';

const defaultSlabBytes = 128 * 1024;
/** A value larger than this fraction of a slab gets its own exactly sized buffer, which is never moved or spilled. */
const maxSharedPart = 1 / 8;
/**
 * The maximum number of values in a slab, which bounds the work of emptying it. It affects only tiny values, and wastes
 * at most 32 bytes for each.
 */
const maxSlabVersions = 4_096;
/**
 * When less than this fraction of a full slab's used bytes is live, its values are moved out. At 0.7, each byte is
 * moved about twice and about 30 % at most is wasted.
 */
const minLivePart = 0.7;
/** Like `minLivePart`, for a slab in the file. It is lower, because disk space is cheap and moving is expensive. */
const minLivePartOnDisk = 0.4;
/** The maximum number of sparse slabs that wait for the end of a compaction, which bounds the work of its last step. */
const maxSparseSlabs = 384;
/** The size of the cache of values read from the file. */
const maxViewBytes = 512 * 1024;
/** The approximate overhead of one cached value. */
const viewOverheadBytes = 300;
/** The number of buffers kept for reuse, to avoid constant freeing and allocating. */
const maxSpareSlabs = 16;
const maxSlabsInWrite = 64;

/** Values are word-aligned, so that they can be hashed word by word. */
export interface SlabMemory {
  readonly bytes: Buffer;
  readonly words: Int32Array;
}

export interface Slab {
  /** Undefined once the slab is in the file. */
  memory: SlabMemory | undefined;
  place: Place | undefined;
  readonly file: ValueFile | undefined;
  readonly versions: Version[] | undefined;
  readonly size: number;
  used: number;
  live: number;
  /** Whether a caller received a view into the memory, which must then never be reused. */
  shown: boolean;
}

export const emptySlab: Slab = newSlab(newMemory(0), false, undefined);
export const noBytes: Uint8Array = emptySlab.memory!.bytes;

export interface ValueMemoryOptions extends ValueFileOptions {
  /** The memory budget for full slabs. Beyond it, the oldest slabs are spilled to the file. */
  readonly maxBytes: number;
  /** The size of a slab. The default, 128 KiB, is also the maximum. */
  readonly slabBytes?: number;
}

/** The resources that are kept when a snapshot replaces the state. */
export interface ValueSpace {
  readonly file: ValueFile;
  readonly maxFullSlabs: number;
  readonly slabBytes: number;
}

export function createValueSpace(options: ValueMemoryOptions): ValueSpace {
  const { maxBytes, slabBytes = defaultSlabBytes } = options;
  return { file: new ValueFile(options, slabBytes), maxFullSlabs: Math.ceil(maxBytes / slabBytes), slabBytes };
}

export class ValueMemory {
  readonly #space: ValueSpace | undefined;
  readonly #slabBytes: number;
  #newest: Slab | undefined;
  #allocatedBytes = 0;
  /** The full slabs in memory, oldest first. Some may have been emptied since. */
  readonly #full: Slab[] = [];
  #isWriting = false;
  /** The slabs to empty, in the order in which they became sparse. */
  readonly #sparse = new Set<Slab>();
  /** The reusable buffers of spilled slabs. */
  readonly #spare: SlabMemory[] = [];

  /** Without a `space`, all values stay in memory. */
  constructor(space?: ValueSpace) {
    this.#space = space;
    this.#slabBytes = space?.slabBytes ?? defaultSlabBytes;
  }

  /** The size of all slabs with live values, in memory or on disk, and of the slab that is being filled. */
  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  /** Copies the value into a slab and holds it for `version`. */
  hold(version: Version, value: Uint8Array): void {
    if (value.length > 0) this.#put(version, value);
    version.held = true;
  }

  release(version: Version): void {
    assert(version.held, 'a value that is not held was released', { key: version.key, revision: version.modRevision });
    version.held = false;
    const { slab, length } = version;
    if (length === 0) return;
    slab.live -= placeOf(length);
    if (slab === this.#newest) return;
    if (slab.live === 0) {
      this.#allocatedBytes -= slab.size;
      this.#sparse.delete(slab);
    } else if (isSparse(slab)) {
      this.#sparse.add(slab);
      if (this.#sparse.size > maxSparseSlabs) this.emptySparse(maxSparseSlabs);
    }
  }

  /**
   * Empties the slabs that became sparse first, until `keptCount` are left. Most are left until the end of a
   * compaction, because it runs in key order and so touches all slabs in turn. Emptying a slab as soon as it is sparse
   * would move values that are released a moment later.
   */
  emptySparse(keptCount = 0): void {
    for (const slab of this.#sparse) {
      if (this.#sparse.size <= keptCount) return;
      this.#sparse.delete(slab);
      this.#empty(slab);
    }
  }

  #put(version: Version, value: Uint8Array): void {
    const { length } = value;
    const slab =
      length > this.#slabBytes * maxSharedPart
        ? newSlab(newMemory(placeOf(length)), false, undefined)
        : this.#slabFor(length);
    if (!slab.versions) this.#allocatedBytes += slab.size;
    version.slab = slab;
    version.offset = slab.used + valueHeadBytes;
    version.length = length;
    version.view = undefined;
    slab.memory!.bytes.set(value, version.offset);
    slab.used += placeOf(length);
    slab.live += placeOf(length);
    slab.versions?.push(version);
  }

  #slabFor(length: number): Slab {
    const newest = this.#newest;
    if (newest && newest.used + placeOf(length) <= this.#slabBytes && newest.versions!.length < maxSlabVersions)
      return newest;
    const slab = newSlab(this.#spare.pop() ?? newMemory(this.#slabBytes), true, this.#space?.file);
    this.#newest = slab;
    this.#allocatedBytes += this.#slabBytes;
    if (!newest) return slab;
    // `release` skips the newest slab, so the slab that was just closed is checked now for being empty or sparse.
    if (newest.live === 0) this.#allocatedBytes -= this.#slabBytes;
    else if (isSparse(newest)) this.#empty(newest);
    else if (this.#space) {
      this.#full.push(newest);
      void this.#toFile(this.#space);
    }
    return this.#slabFor(length);
  }

  #empty(slab: Slab): void {
    const versions = slab.versions!;
    const memory = slab.memory ?? this.#readAll(slab);
    this.#allocatedBytes -= slab.size;
    slab.live = 0;
    for (const version of versions) {
      if (!version.held || version.slab !== slab) continue;
      const { offset, length } = version;
      if (!slab.memory) slab.file!.check(memory.bytes.subarray(offset - valueHeadBytes, offset + length));
      this.#put(version, memory.bytes.subarray(offset, offset + length));
    }
    versions.length = 0;
    if (!slab.memory) this.#reuse(memory);
  }

  #readAll({ file, place, used }: Slab): SlabMemory {
    const memory = this.#spare.pop() ?? newMemory(this.#slabBytes);
    file!.read(place!, 0, memory.bytes.subarray(0, used));
    return memory;
  }

  #reuse(memory: SlabMemory): void {
    if (this.#spare.length < maxSpareSlabs) this.#spare.push(memory);
  }

  /**
   * Runs one write at a time, so that a hung disk cannot occupy Node's whole thread pool. Each write covers many slabs,
   * because a busy thread fills many before it sees the completion. After a failure, the next full slab retries.
   */
  async #toFile({ file, maxFullSlabs }: ValueSpace): Promise<void> {
    if (this.#isWriting) return;
    this.#isWriting = true;
    let goesOn = true;
    while (goesOn && this.#full.length > maxFullSlabs) {
      const oldest = this.#full.splice(0, Math.min(this.#full.length - maxFullSlabs, maxSlabsInWrite));
      const slabs = oldest.filter(({ live }) => live > 0);
      if (slabs.length === 0) continue;
      const starts = file.take(slabs.length);
      this.#full.unshift(...slabs.splice(starts.length));
      goesOn = await this.#write(slabs, starts, file);
    }
    this.#isWriting = false;
  }

  async #write(slabs: readonly Slab[], starts: readonly number[], file: ValueFile): Promise<boolean> {
    const places = await file.write(starts, slabs.map(sealed));
    if (!places) {
      this.#full.push(...slabs);
      return false;
    }
    for (const [index, slab] of slabs.entries()) {
      // Skips a slab that was emptied during the write. It keeps its memory for any remaining reader.
      if (slab.live === 0) continue;
      if (slab.shown) for (const version of slab.versions!) version.view = undefined;
      else this.#reuse(slab.memory!);
      slab.place = places[index];
      slab.memory = undefined;
    }
    return true;
  }
}

/** Returns the slab's bytes for the file, with the checksums filled in and the unused tail zeroed. */
function sealed(slab: Slab): Buffer {
  const { bytes } = slab.memory!;
  for (const { slab: at, offset, length } of slab.versions!)
    if (at === slab) bytes.writeUInt32LE(crc32(bytes.subarray(offset, offset + length)), offset - valueHeadBytes);
  return bytes.fill(0, slab.used);
}

const scratch = newMemory(defaultSlabBytes * maxSharedPart + valueHeadBytes);
const located = { memory: scratch, offset: 0 };

/** Returns the version's value in borrowed memory, valid only until the next call or the end of the event loop turn. */
export function bytesOf(version: Version): Buffer {
  const { slab, offset, length } = version;
  if (slab.memory) return slab.memory.bytes.subarray(offset, offset + length);
  return readFromFile(version, scratch.bytes.subarray(0, length + valueHeadBytes));
}

/** Like {@link bytesOf}, but returns the word-addressable memory and the value's offset, in a reused object. */
export function wordsOf(version: Version): { memory: SlabMemory; offset: number } {
  located.memory = version.slab.memory ?? scratch;
  located.offset = version.offset;
  if (version.slab.memory) return located;
  bytesOf(version);
  located.offset = valueHeadBytes;
  return located;
}

/** Returns the version's value in memory that the caller may retain. */
export function keepableBytesOf(version: Version): Buffer {
  const { slab, offset, length } = version;
  if (!slab.memory) return readFromFile(version, Buffer.allocUnsafeSlow(length + valueHeadBytes));
  slab.shown = true;
  const { buffer, byteOffset } = slab.memory.bytes;
  return Buffer.from(buffer, byteOffset + offset, length);
}

/**
 * The values recently read from the file. Some keys are read on every write, such as a pod's namespace and node.
 * Returning the same array also lets callers reuse their decoded object.
 */
let views: { readonly version: Version; readonly value: Uint8Array }[] = [];
let viewBytes = 0;

/** Registers `value` as the version's cached view. All views are dropped when the cache is full. */
export function keepView(version: Version, value: Uint8Array): void {
  if (viewBytes > maxViewBytes) {
    for (const { version, value } of views) if (version.view === value) version.view = undefined;
    views = [];
    viewBytes = 0;
  }
  views.push({ version, value });
  viewBytes += value.length + viewOverheadBytes;
}

/** Drops the cached view, so that the next read returns a new array. */
export function forgetView(version: Version): void {
  version.view = undefined;
}

/**
 * The slab that was read last from the file. A second consecutive read from it caches its whole content, because values
 * written together are often read together.
 */
let recent: Slab = emptySlab;
let isRecentWhole = false;
const recentBytes = Buffer.allocUnsafeSlow(defaultSlabBytes);

function readFromFile({ slab, offset }: Version, target: Buffer): Buffer {
  const file = slab.file!;
  const start = offset - valueHeadBytes;
  if (slab !== recent) {
    recent = slab;
    isRecentWhole = false;
    file.read(slab.place!, start, target);
  } else {
    if (!isRecentWhole) file.read(slab.place!, 0, recentBytes.subarray(0, slab.used));
    isRecentWhole = true;
    recentBytes.copy(target, 0, start, start + target.length);
  }
  file.check(target);
  return target.subarray(valueHeadBytes);
}

function isSparse({ live, used, memory, versions }: Slab): boolean {
  return versions !== undefined && live < used * (memory ? minLivePart : minLivePartOnDisk);
}

/**
 * Returns the space that a value takes in a slab, with its checksum and padding. Both `used` and `live` count this
 * size, or a full slab of tiny values would look sparse and be moved forever.
 */
function placeOf(length: number): number {
  return (valueHeadBytes + length + 3) & ~3;
}

function newMemory(size: number): SlabMemory {
  const bytes = Buffer.allocUnsafeSlow(size);
  return { bytes, words: new Int32Array(bytes.buffer, bytes.byteOffset, size >>> 2) };
}

function newSlab(memory: SlabMemory, shared: boolean, file: ValueFile | undefined): Slab {
  const size = memory.bytes.length;
  return { memory, place: undefined, file, versions: shared ? [] : undefined, size, used: 0, live: 0, shown: false };
}
