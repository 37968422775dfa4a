/**
 * Where values lie for which there is no room in memory: a file without a name, which ends with the process. It holds nothing that the log and the
 * snapshots do not hold too, so nobody waits for a sync, and a start begins with an empty one.
 *
 *   file  = place* ; all of one size, each with what one slab of value-memory.ts held: values, each with its CRC-32 before it
 */
import { fdatasync, openSync, readSync, statfsSync, unlinkSync, writev } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';

/** In front of a value. */
export const valueHeadBytes = 4;

/** What is left to the system goes to disk in one piece some time, and the log's syncs wait behind it. */
const syncStepBytes = 2 << 20;

/** A part of the file. It is free for others once nobody refers to this object any more. */
export interface Place {
  readonly start: number;
}

export interface ValueFileOptions {
  /** A folder that exists when the first value is written. */
  readonly dir: string;
  /** The file does not grow while less is free: what is left of the disk belongs to the log. Default: 0. */
  readonly keptFreeBytes?: number;
  /** A value did not reach the disk, cannot be read or is not what was written. The replica must not go on with the state that it has. */
  onDamaged(error: Error): void;
  /** No room, most likely. What was to be written stays in memory; called once until a write succeeds again. */
  onRefused(error: Error): void;
}

export class ValueFile {
  readonly #options: ValueFileOptions;
  readonly #placeBytes: number;
  #descriptor: number | undefined;
  /** Of the places that were ever taken, and of those that were ever written. */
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

  /** Free places that follow each other, for {@link write}: that many, or fewer. */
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

  /** With one call of the system. `parts`: one for each place, of its size; they must not change before the end. Undefined: refused. */
  async write(starts: readonly number[], parts: readonly Uint8Array[]): Promise<Place[] | undefined> {
    const end = starts.at(-1)! + this.#placeBytes;
    try {
      if (end > this.#size) this.#checkRoom();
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

  /** One at a time, and unlike with a snapshot no write waits: its slabs would pile up in memory. */
  #syncSoon(): void {
    if (this.#isSyncing || this.#unsyncedBytes < syncStepBytes) return;
    this.#isSyncing = true;
    this.#unsyncedBytes = 0;
    fdatasync(this.#descriptor!, (error) => {
      this.#isSyncing = false;
      // No checksum would tell: the disk may hold the earlier values of a place, each with its own.
      if (error) this.#report(`values did not reach the disk: ${error.message}`, error);
      else this.#syncSoon();
    });
  }

  #checkRoom(): void {
    const { dir, keptFreeBytes = 0 } = this.#options;
    if (keptFreeBytes === 0) return;
    const { bavail, bsize } = statfsSync(dir);
    if (bavail * bsize < keptFreeBytes)
      throw new Error(`less than ${keptFreeBytes / 2 ** 20} MiB are free in "${dir}"`);
  }

  /** Reads into `target` what is at `offset` of the place. @throws Error of the file system, after {@link ValueFileOptions.onDamaged} */
  read({ start }: Place, offset: number, target: Uint8Array): void {
    try {
      for (let at = 0; at < target.length; ) {
        const count = readSync(this.#descriptor!, target, at, target.length - at, start + offset + at);
        if (count === 0) throw new Error('the file ends before it');
        at += count;
      }
    } catch (error) {
      this.#fail(`a value cannot be read from disk: ${(error as Error).message}`, error);
    }
  }

  /** Throws, after {@link ValueFileOptions.onDamaged}, unless `bytes` is a head and its value. */
  check(bytes: Buffer): void {
    if (bytes.readUInt32LE(0) !== crc32(bytes.subarray(valueHeadBytes)))
      this.#fail('a value on disk is not what was written there: its checksum is wrong');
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
  // A disk that fills up takes a part, and says why with the next write.
  const isWhole = written === parts.reduce((sum, { length }) => sum + length, 0);
  if (!isWhole) await writeAll(descriptor, [Buffer.concat(parts).subarray(written)], position + written);
}
