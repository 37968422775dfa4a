/**
 * The spill file for values that do not fit in memory. It is unlinked, so it disappears with the process. The log and
 * the snapshots hold all of its data, so no write waits for a sync, and every start uses an empty file.
 *
 *   file = slot* ; all of one size, each holding one slab of value-memory.ts: values, each preceded by its CRC-32
 */
import { fdatasync, openSync, readSync, statfsSync, unlinkSync, writev } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

/** The size of the checksum that precedes each value. */
export const valueHeadBytes = 4;

/**
 * A sync starts once at least this many bytes are unsynced. Otherwise the kernel writes everything back at once, and
 * the Raft log's syncs wait behind it.
 */
const syncStepBytes = 2 << 20;

/** A slot in the file. It is reused once this object has been garbage-collected. */
export interface Place {
  readonly start: number;
}

export interface ValueFileOptions {
  /** A directory that must exist when the first value is written. */
  readonly dir: string;
  /** The file does not grow while less disk space than this is free, which reserves the rest for the log. Default 0. */
  readonly keptFreeBytes?: number;
  /**
   * Called if a value did not reach the disk, cannot be read or is corrupt. The replica must not continue with its
   * current state.
   */
  onDamaged(error: Error): void;
  /**
   * Called if a write fails or is refused, most likely for lack of space. The values stay in memory. Not called again
   * until a write has succeeded.
   */
  onRefused(error: Error): void;
}

export class ValueFile {
  readonly #options: ValueFileOptions;
  readonly #placeBytes: number;
  #descriptor: number | undefined;
  /** The end offset of the slots allocated so far, and of those written so far. */
  #end = 0;
  #size = 0;
  readonly #free: number[] = [];
  readonly #unused = new FinalizationRegistry<number>((start) => this.#free.push(start));
  #refuses = false;
  #unsyncedBytes = 0;
  #isSyncing = false;

  constructor(options: ValueFileOptions, placeBytes: number) {
    this.#options = options;
    this.#placeBytes = placeBytes;
  }

  /** Allocates up to `most` contiguous free slots for {@link write}, and returns their offsets. */
  take(most: number): readonly number[] {
    const free = this.#free.sort((a, b) => b - a);
    const starts: number[] = [];
    const isFromFree = free.length > 0;
    for (let start = free.at(-1) ?? this.#end; starts.length < most; start += this.#placeBytes) {
      if (isFromFree && free.at(-1) !== start) break;
      if (isFromFree) free.pop();
      else this.#end += this.#placeBytes;
      starts.push(start);
    }
    return starts;
  }

  /**
   * Writes contiguous slots, normally with one system call. `parts` holds one slot-sized buffer per slot, and must not
   * change until the promise settles. Resolves to undefined if the write fails or too little disk space is free.
   */
  write(starts: readonly number[], parts: readonly Uint8Array[]): Promise<Place[] | undefined>;
  /** @deprecated Takes one place, and writes `bytes` to it. */
  write(bytes: Uint8Array): Promise<Place | undefined>;
  async write(
    starts: readonly number[] | Uint8Array,
    parts: readonly Uint8Array[] = [],
  ): Promise<Place[] | Place | undefined> {
    if (starts instanceof Uint8Array) return (await this.write(this.take(1), [starts]))?.[0];
    const end = starts.at(-1)! + this.#placeBytes;
    try {
      if (end > this.#size) this.#checkFreeSpace();
      this.#descriptor ??= openUnnamed(join(this.#options.dir, 'values'));
      await writeAll(this.#descriptor, parts, starts[0]!);
      this.#size = Math.max(this.#size, end);
      this.#refuses = false;
    } catch (error) {
      this.#free.push(...starts);
      if (!this.#refuses) this.#options.onRefused(error as Error);
      this.#refuses = true;
      return undefined;
    }
    this.#unsyncedBytes += starts.length * this.#placeBytes;
    this.#syncSoon();
    return starts.map((start) => {
      const place = { start };
      this.#unused.register(place, start);
      return place;
    });
  }

  /**
   * Runs one sync at a time. Writes do not wait for the sync, because their slabs would pile up in memory meanwhile.
   */
  #syncSoon(): void {
    if (this.#isSyncing || this.#unsyncedBytes < syncStepBytes) return;
    this.#isSyncing = true;
    this.#unsyncedBytes = 0;
    fdatasync(this.#descriptor!, (error) => {
      this.#isSyncing = false;
      // A failed sync is reported as damage, because checksums would not catch it: the disk may still hold a slot's
      // earlier values, with their valid checksums.
      if (error) this.#report(`values did not reach the disk: ${error.message}`, error);
      else this.#syncSoon();
    });
  }

  #checkFreeSpace(): void {
    const { dir, keptFreeBytes = 0 } = this.#options;
    if (keptFreeBytes === 0) return;
    const { bavail, bsize } = statfsSync(dir);
    if (bavail * bsize < keptFreeBytes)
      throw new Error(`less than ${keptFreeBytes / 2 ** 20} MiB are free in "${dir}"`);
  }

  /**
   * Reads from `offset` within the slot into `target`.
   *
   * @throws Error on an I/O failure, after calling {@link ValueFileOptions.onDamaged}
   */
  read({ start }: Place, offset: number, target: Uint8Array): void {
    try {
      for (let at = 0; at < target.length; ) {
        const count = readSync(this.#descriptor!, target, at, target.length - at, start + offset + at);
        if (count === 0) throw new Error('the file is truncated');
        at += count;
      }
    } catch (error) {
      this.#fail(`a value cannot be read from disk: ${(error as Error).message}`, error);
    }
  }

  /**
   * Verifies a value against its leading checksum. On a mismatch, calls {@link ValueFileOptions.onDamaged} and throws.
   */
  check(bytes: Buffer): void {
    if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(valueHeadBytes)))
      this.#fail('a stored value was corrupted on disk: its checksum is wrong');
  }

  #fail(message: string, cause?: unknown): never {
    throw this.#report(message, cause);
  }

  #report(message: string, cause: unknown): Error {
    const error = new Error(`${message}; the disk may be failing`, { cause });
    this.#options.onDamaged(error);
    return error;
  }
}

function openUnnamed(path: string): number {
  const descriptor = openSync(path, 'w+', 0o600);
  unlinkSync(path);
  return descriptor;
}

async function writeAll(descriptor: number, parts: readonly Uint8Array[], position: number): Promise<void> {
  const written = await new Promise<number>((resolve, reject) => {
    writev(descriptor, parts, position, (error, count) => (error ? reject(error) : resolve(count)));
  });
  // Writes the rest after a short write. A disk that fills up accepts a short write, and reports the error on the next
  // one.
  const isWhole = written === parts.reduce((sum, { length }) => sum + length, 0);
  if (!isWhole) await writeAll(descriptor, [Buffer.concat(parts).subarray(written)], position + written);
}
