/**
 * Where values live: slabs outside the JavaScript heap, filled one after the other. A value of its own buffer would cost some 350 bytes
 * beside its bytes, and a part of a received message would keep the whole message alive. With a {@link ValueFile}, the slabs that were filled last are
 * in memory and the others are there.
 *
 *   slab = value* ; each with its CRC-32 before it (made when it goes to the file), beginning and ending at a whole word
 *
 * A version's bytes may move: where too little of a full slab is used after a compaction, what still is moves to the newest slab. A version that was
 * released keeps its old slab readable for whoever still holds the version; the garbage collector frees slabs that nobody refers to. Invariant:
 * `live` of a slab is the sum of the places of its held versions: their lengths with head, rounded up to whole words.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../lib/assert.ts';
import { type Place, ValueFile, type ValueFileOptions, valueHeadBytes } from './value-file.ts';
import type { Version } from './version.ts';

const defaultSlabBytes = 128 * 1024;
/** As a part of a slab. Larger values get memory of their own, of just their size, and stay there. */
const maxSharedPart = 1 / 8;
/** So that moving what is left of a slab is short work; of values so small that this counts, at most 32 bytes each are wasted. */
const maxSlabVersions = 4_096;
/** Below this a slab is emptied: with 0.7 a byte is moved about twice in its life and at most 3 in 10 are wasted. */
const minLivePart = 0.7;
/** The same for one in the file, where room is cheap and moving is not. */
const minLivePartOnDisk = 0.4;
/** Sparse ones that wait for the end of a compaction: that bounds the work of its last step. */
const maxSparseSlabs = 384;
/** Of values that were read from the file and are kept for who asks again. */
const maxViewBytes = 512 * 1024;
/** About what a small one takes beside its bytes. */
const viewOverheadBytes = 300;
/** Memory that is kept for the next slabs, so that it need not be freed and allocated all the time. */
const maxSpareSlabs = 16;
const maxSlabsInWrite = 64;

/** Values begin at whole words, so that they can be hashed in words. */
export interface SlabMemory {
  readonly bytes: Buffer;
  readonly words: Int32Array;
}

export interface Slab {
  /** Undefined: it is in the file. */
  memory: SlabMemory | undefined;
  place: Place | undefined;
  readonly file: ValueFile | undefined;
  readonly versions: Version[] | undefined;
  readonly size: number;
  used: number;
  live: number;
  /** Somebody got a part of its memory and may keep it. */
  shown: boolean;
}

export const emptySlab: Slab = newSlab(newMemory(0), false, undefined);
export const noBytes: Uint8Array = emptySlab.memory!.bytes;

export interface ValueMemoryOptions extends ValueFileOptions {
  /** Full slabs beyond it go to the file, the oldest first. */
  readonly maxBytes: number;
  /** At most the default, 128 KiB. */
  readonly slabBytes?: number;
}

/** What goes on when a state is replaced by another. */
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
  /** Full ones in memory, oldest first, and perhaps some that were emptied since. */
  readonly #full: Slab[] = [];
  #isWriting = false;
  /** To be emptied, in the order in which they have become sparse. */
  readonly #sparse = new Set<Slab>();
  /** Of slabs that went to the file. */
  readonly #spare: SlabMemory[] = [];

  /** Without a space all values stay in memory. */
  constructor(space?: ValueSpace) {
    this.#space = space;
    this.#slabBytes = space?.slabBytes ?? defaultSlabBytes;
  }

  /** Of all slabs with something live in them, wherever they are. */
  get allocatedBytes(): number {
    return this.#allocatedBytes;
  }

  /** Copies the value into memory of ours and holds it for `version`. */
  hold(version: Version, value: Uint8Array): void {
    if (value.length > 0) this.#put(version, value);
    version.held = true;
  }

  release(version: Version): void {
    assert(version.held, 'a value is released once', { key: version.key, revision: version.modRevision });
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
   * For the end of a compaction. It goes by key, so it takes from all slabs in turn: most of what is left in one that has just become sparse is released
   * a moment later, and would be moved for nothing.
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
    // What was released while the slab was the newest one was not acted upon.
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
   * One write at a time: a disk that hangs must not take all threads that Node.js has for files. It has many slabs, for a busy thread fills many
   * before it hears of its end. After a refusal the next full slab tries again.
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
      // Emptied meanwhile: who still reads from it does so in memory.
      if (slab.live === 0) continue;
      if (slab.shown) for (const version of slab.versions!) version.view = undefined;
      else this.#reuse(slab.memory!);
      slab.place = places[index];
      slab.memory = undefined;
    }
    return true;
  }
}

/** All of its memory as the file gets it: with checksums, and with nothing of what the memory held before. */
function sealed(slab: Slab): Buffer {
  const { bytes } = slab.memory!;
  for (const { slab: at, offset, length } of slab.versions!)
    if (at === slab) bytes.writeUInt32LE(crc32(bytes.subarray(offset, offset + length)), offset - valueHeadBytes);
  return bytes.fill(0, slab.used);
}

const scratch = newMemory(defaultSlabBytes * maxSharedPart + valueHeadBytes);
const located = { memory: scratch, offset: 0 };

/** Its value in memory that may be used for something else after the next call, and after the present turn. */
export function bytesOf(version: Version): Buffer {
  const { slab, offset, length } = version;
  if (slab.memory) return slab.memory.bytes.subarray(offset, offset + length);
  return readFromFile(version, scratch.bytes.subarray(0, length + valueHeadBytes));
}

/** The same as whole words and where it begins in them, without an object of its own. */
export function wordsOf(version: Version): { memory: SlabMemory; offset: number } {
  located.memory = version.slab.memory ?? scratch;
  located.offset = version.offset;
  if (version.slab.memory) return located;
  bytesOf(version);
  located.offset = valueHeadBytes;
  return located;
}

/** Its value for whoever wants to keep it. */
export function keepableBytesOf(version: Version): Buffer {
  const { slab, offset, length } = version;
  if (!slab.memory) return readFromFile(version, Buffer.allocUnsafeSlow(length + valueHeadBytes));
  slab.shown = true;
  const { buffer, byteOffset } = slab.memory.bytes;
  return Buffer.from(buffer, byteOffset + offset, length);
}

/**
 * Of what was read from the file lately. Some keys are asked for with every write, as a pod's namespace and its node are: who gets the same bytes
 * again need not decode them again either.
 */
let views: { readonly version: Version; readonly value: Uint8Array }[] = [];
let viewBytes = 0;

/** The version has `value` for its view: it loses it when enough others have come. */
export function keepView(version: Version, value: Uint8Array): void {
  if (viewBytes > maxViewBytes) {
    for (const { version, value } of views) if (version.view === value) version.view = undefined;
    views = [];
    viewBytes = 0;
  }
  views.push({ version, value });
  viewBytes += value.length + viewOverheadBytes;
}

/** Whoever wants its value gets other bytes from now on. */
export function forgetView(version: Version): void {
  version.view = undefined;
}

/** The slab that was read from last, and its content once a second value of it was wanted: what was written together is often read together. */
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

/** Counted so on both sides, or a full slab of tiny values would look half empty and be moved for ever. */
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
