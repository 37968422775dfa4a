/**
 * The encoding of the whole state, identical on every replica at the same applied index.
 *
 *   snapshot = block* ; the concatenated payloads are the content, so a record may span blocks
 *   block    = u32 payload length | u32 CRC-32 of the payload | payload    (big-endian; at most 1 MiB with its head)
 *   content  = header lease* record* trailer
 *   header   = "TRIMAST\x02" | u48 revision | u48 compactedRevision | u48 number of records | u48 number of leases
 *   lease    = i64 id | u48 TTL in seconds | u48 renewals | u48 milliseconds left at the last renewal or checkpoint
 *   record   = u32 key length | u32 value length | u48 createRevision | u48 modRevision | u48 version
 *              | i64 lease or 0 | key | value
 *   trailer  = u32 length | state hash (ASCII)
 *
 * Format 3, "TRIMAST\x03", differs only in that the last compaction kept the tombstones of its revision. Format 1,
 * "TRIMAST\x01", is still read. It has no leases: its header ends after the number of records, and its records have no
 * lease field.
 *
 * Leases are in grant order. Records are ordered by key, then modRevision, and a tombstone has version 0. The reader
 * accepts chunks of any size, and rejects a state whose hash differs from the trailer's.
 */
import { crc32 } from 'node:zlib';
import { assert } from '../lib/assert.ts';
import type { LeaseRecord } from './lease-table.ts';
import { maxKeyBytes, maxLeases, maxSnapshotChunkBytes, maxValueBytes } from './limits.ts';
import { State } from './state.ts';
import type { StateScan } from './state-scan.ts';
import { StoreError } from './types.ts';
import { bytesOf, type ValueSpace } from './value-memory.ts';
import { Version } from './version.ts';

const magicStart = 'TRIMAST';
const newestFormat = 3;
const magicBytes = magicStart.length + 1;
const leaseBytes = 8 + 3 * 6;
const blockHeadBytes = 8;
const maxPayloadBytes = maxSnapshotChunkBytes - blockHeadBytes;
/**
 * The maximum size of a block that this version writes, small enough that producing one barely delays concurrent
 * writes.
 */
const writtenBlockBytes = 256 * 1024;
const maxSliceVersions = 1_024;

/**
 * Yields one block per chunk. The snapshot holds the state at the time of the call, but scans it lazily, so writes can
 * run between chunks. With `reusesMemory`, each chunk is valid only until the next one is requested.
 */
export function writeSnapshot(state: State, reusesMemory = false): Iterable<Uint8Array> {
  const header = Buffer.alloc(magicBytes + 4 * 6);
  header.write(magicStart, 0, 'latin1');
  header[magicStart.length] = state.keepsDeletions ? 3 : 2;
  header.writeUIntBE(state.revision, magicBytes, 6);
  header.writeUIntBE(state.compactedRevision, magicBytes + 6, 6);
  header.writeUIntBE(state.versions, magicBytes + 12, 6);
  header.writeUIntBE(state.leases.size, magicBytes + 18, 6);
  // Leases are mutated in place, so they are copied now. They are small.
  const leases = Buffer.allocUnsafe(state.leases.size * leaseBytes);
  let at = 0;
  for (const lease of state.leases.values()) at = writeLease(leases, at, lease);
  const hash = Buffer.from(state.hash(), 'latin1');
  const trailer = Buffer.alloc(4 + hash.length);
  trailer.writeUInt32BE(hash.length, 0);
  trailer.set(hash, 4);
  // A version's accounted size exceeds its record's size, so a small state fits in one block of about this size.
  const enoughBytes = header.length + leases.length + state.liveBytes + state.historyBytes + trailer.length;
  const blockBytes = Math.min(writtenBlockBytes, blockHeadBytes + enoughBytes);
  return blocks(content([header, leases], state.scan(), state.versions, trailer), blockBytes, reusesMemory);
}

function writeLease(buffer: Buffer, at: number, lease: LeaseRecord): number {
  buffer.writeBigInt64BE(lease.id, at);
  buffer.writeUIntBE(lease.ttlSeconds, at + 8, 6);
  buffer.writeUIntBE(lease.renewals, at + 14, 6);
  return buffer.writeUIntBE(lease.remainingMs, at + 20, 6);
}

function* content(head: readonly Buffer[], scan: StateScan, count: number, trailer: Buffer): Generator<Uint8Array> {
  yield* head;
  let written = 0;
  while (!scan.done) {
    for (const version of scan.read(maxSliceVersions, writtenBlockBytes)) {
      written++;
      yield recordHead(version);
      if (version.length > 0) yield bytesOf(version);
    }
  }
  assert(written === count, 'the snapshot does not contain the expected number of versions', { written, count });
  yield trailer;
}

function recordHead({ key, length, createRevision, modRevision, version, leaseId }: Version): Buffer {
  const size = recordHeadBytes(newestFormat);
  const head = Buffer.allocUnsafe(size + key.length);
  head.writeUInt32BE(key.length, 0);
  head.writeUInt32BE(length, 4);
  head.writeUIntBE(createRevision, 8, 6);
  head.writeUIntBE(modRevision, 14, 6);
  head.writeUIntBE(version, 20, 6);
  head.writeBigInt64BE(leaseId ?? 0n, 26);
  head.write(key, size, 'latin1');
  return head;
}

function recordHeadBytes(format: number): number {
  return 4 + 4 + 3 * 6 + (format === 1 ? 0 : 8);
}

function* blocks(parts: Iterable<Uint8Array>, blockBytes: number, reusesMemory: boolean): Generator<Uint8Array> {
  let block = Buffer.allocUnsafeSlow(blockBytes);
  let length = 0;
  const maxWritten = blockBytes - blockHeadBytes;
  const seal = (): Buffer => {
    const payload = block.subarray(blockHeadBytes, blockHeadBytes + length);
    block.writeUInt32BE(length, 0);
    block.writeUInt32BE(crc32(payload), 4);
    return block.subarray(0, blockHeadBytes + length);
  };
  for (let part of parts) {
    while (part.length > 0) {
      const size = Math.min(part.length, maxWritten - length);
      block.set(part.subarray(0, size), blockHeadBytes + length);
      length += size;
      part = part.subarray(size);
      if (length < maxWritten) continue;
      // Copies the rest, because the part's memory may be reused while this generator is suspended.
      part = Buffer.from(part);
      yield seal();
      if (!reusesMemory) block = Buffer.allocUnsafeSlow(blockBytes);
      length = 0;
    }
  }
  if (length > 0) yield seal();
}

/** @throws StoreError invalid if the snapshot is damaged, truncated or of an unknown format */
export async function readSnapshot(chunks: AsyncIterable<Uint8Array>, values?: ValueSpace): Promise<State> {
  const state = new State(values);
  const input = new BlockReader(chunks);
  const magic = await input.read(magicBytes);
  const format = magic[magicStart.length]!;
  if (magic.toString('latin1', 0, magicStart.length) !== magicStart)
    damaged('it does not start with a snapshot header');
  if (format < 1 || format > newestFormat)
    throw new StoreError(
      'invalid',
      `the snapshot has format ${format}, but this version supports only formats 1 to ${newestFormat}. The data is intact: start the version that wrote it, or a newer one`,
    );
  const header = await input.read(3 * 6);
  state.loadRevisions(header.readUIntBE(0, 6), header.readUIntBE(6, 6), format > 2);
  const count = header.readUIntBE(12, 6);
  const leases = format === 1 ? 0 : (await input.read(6)).readUIntBE(0, 6);
  if (leases > maxLeases) damaged('it has an impossible number of leases');
  for (let i = 0; i < leases; i++) {
    const lease = await input.read(leaseBytes);
    const [ttlSeconds, renewals, remainingMs] = [8, 14, 20].map((at) => lease.readUIntBE(at, 6));
    state.leases.add(lease.readBigInt64BE(0), ttlSeconds!, renewals, remainingMs);
  }
  for (let i = 0; i < count; i++) await loadRecord(state, input, format);
  const hashLength = (await input.read(4)).readUInt32BE(0);
  if (hashLength > 256) damaged('its trailer has an impossible length');
  const hash = (await input.read(hashLength)).toString('latin1');
  if (hash !== state.hash()) damaged(`its content has the hash ${state.hash()}, but its trailer records ${hash}`);
  if (!(await input.atEnd())) damaged('it has extra bytes after its trailer');
  return state;
}

async function loadRecord(state: State, input: BlockReader, format: number): Promise<void> {
  const headBytes = recordHeadBytes(format);
  const head = input.tryRead(headBytes) ?? (await input.read(headBytes));
  const keyLength = head.readUInt32BE(0);
  const valueLength = head.readUInt32BE(4);
  if (keyLength > maxKeyBytes || valueLength > maxValueBytes) damaged('a record has an impossible length');
  const leaseId = format === 1 ? 0n : head.readBigInt64BE(26);
  const [createRevision, modRevision, versionNumber] = [8, 14, 20].map((at) => head.readUIntBE(at, 6));
  const body = input.tryRead(keyLength + valueLength) ?? (await input.read(keyLength + valueLength));
  const key = body.toString('latin1', 0, keyLength);
  const lease = leaseId === 0n ? undefined : (state.leases.get(leaseId)?.id ?? leaseId);
  state.load(new Version(key, createRevision!, modRevision!, versionNumber!, lease), body.subarray(keyLength));
}

/**
 * Thrown for a snapshot that is truncated or corrupt. An unknown format with a valid checksum causes a plain StoreError
 * instead.
 */
export class DamagedSnapshotError extends StoreError {
  constructor(why: string) {
    super('invalid', `the snapshot cannot be used: ${why}`);
  }
}

function damaged(why: string): never {
  throw new DamagedSnapshotError(why);
}

/** Reassembles blocks from chunks, verifies them, and serves their content in reads of any size. */
class BlockReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #raw: Buffer = Buffer.alloc(0);
  #content: Buffer = Buffer.alloc(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  /** Reads synchronously if the bytes are buffered, because a promise per record would slow down a large snapshot. */
  tryRead(size: number): Buffer | undefined {
    if (this.#content.length < size) return undefined;
    const result = this.#content.subarray(0, size);
    this.#content = this.#content.subarray(size);
    return result;
  }

  async read(size: number): Promise<Buffer> {
    while (this.#content.length < size) {
      if (!(await this.#nextBlock())) damaged('it was cut short');
    }
    const result = this.tryRead(size);
    assert(result, 'the requested bytes are not buffered after reading them');
    return result;
  }

  async atEnd(): Promise<boolean> {
    return this.#content.length === 0 && !(await this.#nextBlock());
  }

  async #nextBlock(): Promise<boolean> {
    if (!(await this.#fillRaw(blockHeadBytes))) {
      if (this.#raw.length > 0) damaged('it was cut short');
      return false;
    }
    const length = this.#raw.readUInt32BE(0);
    const crc = this.#raw.readUInt32BE(4);
    if (length === 0 || length > maxPayloadBytes) damaged('a block has an impossible length');
    if (!(await this.#fillRaw(blockHeadBytes + length))) damaged('it was cut short');
    const payload = this.#raw.subarray(blockHeadBytes, blockHeadBytes + length);
    if (crc32(payload) !== crc) damaged('the checksum of a block is wrong');
    this.#raw = this.#raw.subarray(blockHeadBytes + length);
    this.#content = this.#content.length === 0 ? payload : Buffer.concat([this.#content, payload]);
    return true;
  }

  async #fillRaw(size: number): Promise<boolean> {
    while (this.#raw.length < size) {
      const { value, done } = await this.#chunks.next();
      if (done) return false;
      this.#raw = this.#raw.length === 0 ? Buffer.from(value) : Buffer.concat([this.#raw, value]);
    }
    return true;
  }
}
