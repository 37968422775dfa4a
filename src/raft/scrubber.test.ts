import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Entry } from './core/types.ts';
import { LogDatabase } from './log-database.ts';
import { databasePath } from './log-directory.ts';
import type { StorageError } from './log-storage.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';
import { Scrubber } from './scrubber.ts';
import { SnapshotWriter, snapshotPath } from './snapshot-file.ts';

const identity = { clusterId: 'c', memberId: 1 };
let dir: string;
let storage: RocksLogStorage;
let scrubber: Scrubber | undefined;
const snapshot = { index: 20, term: 1 };

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-scrub-'));
  storage = await RocksLogStorage.open(join(dir, 'log'), identity);
  for (let first = 1; first < 40; first += 10) {
    const entries = Array.from({ length: 10 }, (_, position): Entry => {
      const index = first + position;
      return { index, term: 1, kind: 'command', origin: 1, sequence: index, command: new Uint8Array(1000).fill(index) };
    });
    await new Promise<void>((resolve) => storage.write({ entries, sync: true }, resolve));
  }
  // Reopening moves the journal's content into RocksDB.
  await storage.close();
  storage = await RocksLogStorage.open(join(dir, 'log'), identity);
  const writer = await SnapshotWriter.create(dir, snapshot, 'own');
  for (let count = 0; count < 10; count++) await writer.write(new Uint8Array(10_000).fill(count));
  await writer.finish();
  await new Promise<void>((resolve) => storage.compact(snapshot, 10, resolve));
}, 60_000);
afterEach(async () => {
  scrubber?.stop();
  await storage.close();
  rmSync(dir, { recursive: true, force: true });
}, 60_000);

function start(onDamage: (error: StorageError) => void): Scrubber {
  scrubber = new Scrubber({ log: storage, dataDir: dir, bytesPerSecond: 100 << 20, pauseMs: 5, onDamage });
  return scrubber;
}

const damage = () => new Promise<StorageError>((resolve) => start(resolve));

test('the scrubber reads the log and the snapshot repeatedly, and reports no damage in intact data', async () => {
  const found: StorageError[] = [];
  const one = start((error) => found.push(error));
  while (one.rounds < 3) await new Promise((resolve) => setTimeout(resolve, 5));
  expect(found).toEqual([]);
  // Three packs of ten entries and a snapshot of 100,000 bytes.
  expect(one.readBytes / one.rounds).toBeGreaterThan(130_000);
});

test('the scrubber finds a flipped bit in an entry', async () => {
  const other = new LogDatabase(databasePath(join(dir, 'log')));
  const key = Buffer.from('650000000000000015', 'hex');
  const [value] = await other.getMany([key]);
  value![5_000]! ^= 32;
  other.write([{ key, value: value! }]);
  other.close();
  expect(await damage()).toMatchObject({ reason: 'corrupt', message: expect.stringContaining('entries from 21 on') });
});

test.each(['a flipped bit', 'a missing tail', 'a missing file'])(
  'the scrubber finds damage to the snapshot: %s',
  async (kind) => {
    const path = snapshotPath(dir, snapshot);
    const bytes = readFileSync(path);
    bytes[50_000]! ^= 1;
    if (kind === 'a missing file') rmSync(path);
    else writeFileSync(path, kind === 'a flipped bit' ? bytes : readFileSync(path).subarray(0, 60_000));
    expect(await damage()).toMatchObject({ reason: 'corrupt', message: expect.stringContaining(path) });
  },
);

test.each(['.blob', '.sst'])('the scrubber finds a flipped bit in a %s file that was read before', async (ending) => {
  for (const first of storage.packs()) await storage.verifyPack(first);
  const db = databasePath(join(dir, 'log'));
  const path = join(db, readdirSync(db).find((name) => name.endsWith(ending))!);
  const bytes = readFileSync(path);
  bytes[ending === '.sst' ? 20 : bytes.length - 5_000]! ^= 1;
  writeFileSync(path, bytes);
  expect(await damage()).toMatchObject({ reason: 'corrupt' });
});
