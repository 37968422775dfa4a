/** Data of a newer version has valid checksums and an unknown format number. It must never count as damage. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { decodePack, encodePack, entryChecksum, packErrorReason } from '../../raft/entry-codec.ts';
import { StorageError } from '../../raft/log-storage.ts';
import { SnapshotWriter, verifySnapshot } from '../../raft/snapshot-file.ts';
import { StoreStateMachine } from '../../store/store-state-machine.ts';
import { isCorrupt } from './is-corrupt.ts';

async function storeSnapshot(validChecksum: boolean): Promise<void> {
  const block = Buffer.concat([...new StoreStateMachine().snapshot()]);
  block[15] = 99;
  if (validChecksum) block.writeUInt32BE(crc32(block.subarray(8)), 4);
  await new StoreStateMachine().restore(Readable.from([block]), 1);
}

async function snapshotFile(validChecksum: boolean): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'trimast-format-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const meta = { index: 1, term: 1 };
  const path = await (await SnapshotWriter.create(dir, meta, 'test')).finish();
  const bytes = readFileSync(path);
  bytes.write('9', 7);
  if (validChecksum) bytes.writeUInt32LE(crc32(bytes.subarray(0, 20)), 20);
  writeFileSync(path, bytes);
  await verifySnapshot(path, meta);
}

const logPack = (offset: number) => async (validChecksum: boolean) => {
  const entry = { kind: 'command', origin: 1, sequence: 1, command: new Uint8Array() } as const;
  const bytes = Buffer.from(encodePack([{ ...entry, checksum: entryChecksum(entry) }]));
  bytes[offset] = 99;
  if (validChecksum) bytes.writeUInt32LE(crc32(bytes.subarray(4)), 0);
  try {
    decodePack(bytes);
  } catch (cause) {
    throw new StorageError(packErrorReason(cause), (cause as Error).message);
  }
};

describe.each([
  ['the format of a store snapshot', storeSnapshot],
  ['the format of a snapshot file', snapshotFile],
  ['the format of a log pack', logPack(4)],
  ['the kind of a log entry', logPack(52)],
])('%s', (_, read) => {
  test('does not count as corruption when its format is unknown', async () => {
    await expect(read(true)).rejects.toSatisfy((error: Error) => !isCorrupt(error) && /newer/.test(error.message));
  });
  test('counts as corruption when it fails the checksum', async () => {
    await expect(read(false)).rejects.toSatisfy(isCorrupt);
  });
});

test.each([
  ['format', [99, 1, 0]],
  ['kind', [1, 99, 0]],
])('applying a command of an unknown %s throws an error that does not count as corruption', async (_, bytes) => {
  const apply = async () => new StoreStateMachine().apply({ index: 1, term: 1, command: Uint8Array.from(bytes) });
  await expect(apply()).rejects.toSatisfy((error) => !isCorrupt(error));
});
