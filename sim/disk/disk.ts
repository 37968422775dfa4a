/**
 * The disk of one simulated machine: a key-value part, which stands in for RocksDB, and files. A write is visible
 * immediately and durable after a sync.
 *  After a power failure:
 * - A prefix of the unsynced batches survives. RocksDB's log is sequential and checksummed, so each batch is atomic.
 * - An unsynced file has its old content, its new content, or only part of an append.
 * - A renamed file has its old or new name, unless the directory was synced.
 */
import type { Prng } from '../../src/lib/prng.ts';

export type KeyOperation = { readonly key: string; readonly value: Buffer | undefined };

export interface SimulatedFile {
  content: Buffer;
  /** The content as of the last sync. */
  synced: Buffer;
}

export class Disk {
  /** How long a write takes, in milliseconds of the simulation's global time. */
  delayMs = 1;
  #durable = new Map<string, Buffer>();
  #visible = new Map<string, Buffer>();
  #unsynced: (readonly KeyOperation[])[] = [];
  #files = new Map<string, SimulatedFile>();
  #durableNames = new Map<string, SimulatedFile>();
  #namesChanged = false;
  /** The number of batches written so far. */
  writes = 0;

  // --- keys ---

  get(key: string): Buffer | undefined {
    return this.#visible.get(key);
  }

  /** Returns at most `limit` keys of [from, to) with their values, in order. */
  scan(from: string, to: string, limit: number): [key: string, value: Buffer][] {
    const found: [string, Buffer][] = [];
    for (const entry of this.#visible) if (entry[0] >= from && entry[0] < to) found.push(entry);
    found.sort((a, b) => (a[0] < b[0] ? -1 : 1));
    return found.slice(0, limit);
  }

  /** Writes a batch without syncing it. Returns the batch's number, for {@link syncTo}. */
  put(operations: readonly KeyOperation[]): number {
    this.#unsynced.push(operations);
    perform(this.#visible, operations);
    return ++this.writes;
  }

  /** Makes all batches up to and including `write` durable. */
  syncTo(write: number): void {
    const count = this.#unsynced.length - (this.writes - write);
    for (const operations of this.#unsynced.splice(0, Math.max(0, count))) perform(this.#durable, operations);
  }

  // --- files ---

  file(path: string): SimulatedFile | undefined {
    return this.#files.get(path);
  }

  create(path: string): SimulatedFile {
    const file = { content: Buffer.alloc(0), synced: Buffer.alloc(0) };
    this.#files.set(path, file);
    this.#namesChanged = true;
    return file;
  }

  rename(from: string, to: string): boolean {
    const file = this.#files.get(from);
    if (!file) return false;
    this.#files.delete(from);
    this.#files.set(to, file);
    this.#namesChanged = true;
    return true;
  }

  remove(path: string): void {
    if (this.#files.delete(path)) this.#namesChanged = true;
  }

  names(folder: string): string[] {
    const prefix = `${folder}/`;
    return [...this.#files.keys()]
      .filter((path) => path.startsWith(prefix) && !path.slice(prefix.length).includes('/'))
      .map((path) => path.slice(prefix.length))
      .sort();
  }

  syncNames(): void {
    if (this.#namesChanged) this.#durableNames = new Map(this.#files);
    this.#namesChanged = false;
  }

  // --- faults ---

  powerFailure(prng: Prng): void {
    const survivors = prng.integer(0, this.#unsynced.length);
    for (const operations of this.#unsynced.slice(0, survivors)) perform(this.#durable, operations);
    this.#unsynced = [];
    this.#visible = new Map(this.#durable);
    // Unsynced directory changes either all survive or are all lost.
    const files = prng.chance(0.5) ? this.#files : this.#durableNames;
    this.#files = new Map();
    for (const [path, file] of files) {
      const { content, synced } = file;
      const grown = content.length > synced.length && content.subarray(0, synced.length).equals(synced);
      // A file with an unsynced append keeps a random prefix of the appended data. Any other file has its old or new
      // content, like a file that was overwritten within one sector.
      const survived = grown
        ? Buffer.from(content.subarray(0, prng.integer(synced.length, content.length)))
        : prng.pick([content, synced]);
      this.#files.set(path, { content: survived, synced: survived });
    }
    this.#durableNames = new Map(this.#files);
    this.#namesChanged = false;
  }

  /** Returns a copy with only the durable data, like a snapshot of the machine. */
  copy(): Disk {
    const copy = new Disk();
    copy.delayMs = this.delayMs;
    copy.#durable = new Map(this.#durable);
    copy.#visible = new Map(this.#durable);
    for (const [path, { synced }] of this.#durableNames) copy.#files.set(path, { content: synced, synced });
    copy.#durableNames = new Map(copy.#files);
    return copy;
  }

  /**
   * Flips a bit in one log entry, or overwrites an entry with the next one. Returns a description for the trace, or
   * undefined if there are fewer than two entries.
   */
  damage(prng: Prng, kind: 'bit-rot' | 'misdirected-write'): string | undefined {
    const entries = [...this.#durable.keys()].filter((key) => key.startsWith('e')).sort();
    if (entries.length < 2) return undefined;
    const at = prng.integer(0, entries.length - 2);
    const [one, other] = [entries[at]!, entries[at + 1]!];
    if (kind === 'bit-rot') {
      const bytes = Buffer.from(this.#durable.get(one)!);
      // Half of the flips target only the data after the header, because the header has a separate checksum.
      const position = prng.integer(prng.chance(0.5) ? Math.min(60, bytes.length - 1) : 0, bytes.length - 1);
      bytes[position]! ^= 1 << prng.integer(0, 7);
      this.#durable.set(one, bytes);
    } else this.#durable.set(one, this.#durable.get(other)!);
    this.#visible = new Map(this.#durable);
    return `${kind} in entry ${at + 1} of ${entries.length}`;
  }

  /** Erases everything, as if the machine had been replaced. */
  wipe(): void {
    this.#durable.clear();
    this.#visible.clear();
    this.#unsynced = [];
    this.#files.clear();
    this.#durableNames.clear();
  }
}

function perform(keys: Map<string, Buffer>, operations: readonly KeyOperation[]): void {
  for (const { key, value } of operations) {
    if (value === undefined) keys.delete(key);
    else keys.set(key, value);
  }
}
