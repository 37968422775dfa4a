/**
 * Damages real log files. Opening the log must either recover from the damage or report it, and must never silently
 * drop data that may have been acknowledged.
 */
import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { crc32 } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Entry } from './core/types.ts';
import { LogDatabase } from './log-database.ts';
import { databasePath } from './log-directory.ts';
import { type LogWrite, StorageError, type StorageErrorReason } from './log-storage.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';
import { readSnapshot, SnapshotWriter, snapshotPath } from './snapshot-file.ts';
import { decodeTailMark } from './tail-mark.ts';

const identity = { clusterId: 'fixture', memberId: 7 };
const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: 'command',
  origin: 3,
  sequence: index,
  command: new Uint8Array(Buffer.from(`${index}/${term}`)),
});
const range = (from: number, to: number, term: number) =>
  Array.from({ length: to - from + 1 }, (_, position) => entry(from + position, term));
const write = (storage: RocksLogStorage, batch: Partial<LogWrite>) =>
  new Promise<void>((resolve) => storage.write({ sync: true, ...batch }, resolve));
const compact = (storage: RocksLogStorage, index: number, term: number, cut: number) =>
  new Promise<void>((resolve) => storage.compact({ index, term }, cut, resolve));

let dir: string;
let log: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-damage-'));
  log = join(dir, 'log');
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

async function fill(): Promise<void> {
  const storage = await RocksLogStorage.open(log, identity);
  await write(storage, { entries: range(1, 9, 1), hardState: { term: 1, vote: 2, commit: 5 } });
  await write(storage, { entries: range(8, 10, 2), hardState: { term: 2, vote: 7, commit: 8 } });
  await compact(storage, 6, 1, 4);
  await storage.close();
}

/** Like {@link fill}, but the process dies before RocksDB flushes its write-ahead log to tables. */
async function fillWriteAheadLog(): Promise<void> {
  mkdirSync(log);
  const holder = new LogDatabase(databasePath(log));
  await fill();
  killed();
  holder.close();
}

function databaseFile(ending: string): string {
  const db = databasePath(log);
  return join(db, readdirSync(db).find((name) => name.endsWith(ending))!);
}

async function changeRecord(key: Buffer, change: (value: Buffer) => Buffer | undefined): Promise<void> {
  const raw = new LogDatabase(databasePath(log));
  const [value] = await raw.getMany([key]);
  const changed = change(value!);
  raw.write([changed ? { key, value: changed } : { key }]);
  raw.close();
}

/** Removes the journal, so that the database is the only source of entries, as it is after a checkpoint. */
async function forgetJournal(): Promise<void> {
  rmSync(join(log, 'JOURNAL'));
}

/** Copies the open log's files as a killed process would leave them, and continues with the copy. */
function killed(into = 'killed'): void {
  const open = log;
  log = join(dir, into);
  // Other threads may still be writing, so the copy is repeated until no file changes while it is being made.
  const stateOf = () =>
    readdirSync(open, { recursive: true, encoding: 'utf8' }).map((name) => {
      const { size, mtimeNs } = statSync(join(open, name), { bigint: true });
      return `${name} ${size} ${mtimeNs}`;
    });
  for (let before: string[] = []; !isDeepStrictEqual(before, stateOf()); ) {
    before = stateOf();
    rmSync(log, { recursive: true, force: true });
    cpSync(open, log, { recursive: true });
  }
}

/** Waits until the TAIL file records `index`. That file is written asynchronously after a write is acknowledged. */
async function marked(index: number): Promise<void> {
  while (decodeTailMark(readFileSync(join(log, 'TAIL')))?.index !== index)
    await new Promise((resolve) => setTimeout(resolve, 1));
}

/** Returns the end offset of each journal record. The format is in log-journal.ts. */
function recordEnds(journal: Buffer): number[] {
  const ends: number[] = [];
  for (let at = 0; journal.readUInt32LE(at + 4) > 0; at = ends.at(-1)!)
    ends.push(at + 18 + journal.readUInt32LE(at + 4));
  return ends;
}

async function openError(): Promise<StorageError> {
  const opened = await RocksLogStorage.open(log, identity).catch((error: unknown) => error);
  if (opened instanceof RocksLogStorage) {
    await opened.close();
    throw new Error('the damage was not noticed');
  }
  expect(opened).toBeInstanceOf(StorageError);
  return opened as StorageError;
}

const flip = (bit: number) => (value: Buffer) => {
  value[(bit >> 3) % value.length]! ^= 1 << (bit & 7);
  return value;
};
const entryKey = (index: number) => Buffer.from(`65${index.toString(16).padStart(16, '0')}`, 'hex');
const records = [
  { name: 'format version', key: Buffer.from('v') },
  { name: 'owner', key: Buffer.from('i') },
  { name: 'hard state', key: Buffer.from('h') },
  { name: 'snapshot record', key: Buffer.from('s') },
  { name: 'first pack of entries', key: entryKey(1) },
  { name: 'last pack of entries', key: entryKey(8) },
];

describe('open', () => {
  test.each(records)('detects a flipped bit in the $name, and names the log directory', async ({ key }) => {
    await fill();
    for (const bit of [0, 34, 611]) {
      cpSync(log, join(dir, 'copy'), { recursive: true });
      await changeRecord(key, flip(bit));
      const error = await openError();
      expect(error.reason).toBe('corrupt');
      expect(error.message).toContain(log);
      expect(error.message).toContain('rebuilds its data from the others');
      rmSync(log, { recursive: true });
      cpSync(join(dir, 'copy'), log, { recursive: true });
    }
  });

  test.each(records.filter(({ name }) => name !== 'snapshot record'))('detects a missing $name', async ({ key }) => {
    await fill();
    await changeRecord(key, () => undefined);
    expect((await openError()).reason).toBe('corrupt');
  });

  test('detects damage in the middle of the write-ahead log, where RocksDB would silently stop reading', async () => {
    await fillWriteAheadLog();
    await forgetJournal();
    const wal = databaseFile('.log');
    const bytes = readFileSync(wal);
    const copy = join(dir, 'copy');
    cpSync(log, copy, { recursive: true });
    for (let at = 8; at < bytes.length; at += 61) {
      rmSync(log, { recursive: true });
      cpSync(copy, log, { recursive: true });
      const damaged = Buffer.from(bytes);
      damaged[at]! ^= 16;
      writeFileSync(wal, damaged);
      expect((await openError()).reason).toBe('corrupt');
    }
  });

  test('detects a truncated write-ahead log that lacks acknowledged entries', async () => {
    await fillWriteAheadLog();
    await forgetJournal();
    const wal = databaseFile('.log');
    writeFileSync(wal, readFileSync(wal).subarray(0, Math.floor(statSync(wal).size / 2)));
    expect((await openError()).message).toMatch(/synced|committed/);
  });

  test('recovers a truncated write-ahead log from the journal', async () => {
    await fillWriteAheadLog();
    const wal = databaseFile('.log');
    writeFileSync(wal, readFileSync(wal).subarray(0, statSync(wal).size - 20));
    const storage = await RocksLogStorage.open(log, identity);
    expect([storage.firstIndex(), storage.lastIndex(), storage.hardState().vote]).toEqual([5, 10, 7]);
    await storage.close();
  });

  test('tolerates an unreadable TAIL file', async () => {
    await fill();
    writeFileSync(join(log, 'TAIL'), flip(100)(readFileSync(join(log, 'TAIL'))));
    const storage = await RocksLogStorage.open(log, identity);
    expect(storage.lastIndex()).toBe(10);
    await storage.close();
  });

  test('accepts a log that was shortened by an overwrite or a snapshot', async () => {
    const storage = await RocksLogStorage.open(log, identity);
    await write(storage, { entries: range(1, 9, 1) });
    await write(storage, { entries: range(4, 4, 2) });
    await write(storage, { snapshot: { index: 3, term: 1 } });
    await storage.close();
    const again = await RocksLogStorage.open(log, identity);
    expect([again.firstIndex(), again.lastIndex()]).toEqual([4, 3]);
    await again.close();
  });

  test('reports a table of a newer format as a format error, not as corruption', async () => {
    await fill();
    const table = readFileSync(databaseFile('.sst'));
    // The footer ends with the format version and a magic number of 8 bytes.
    table.writeUInt32LE(99, table.length - 12);
    writeFileSync(databaseFile('.sst'), table);
    expect((await openError()).reason).toBe('format');
  });

  test.each(['.sst', '.blob', 'CURRENT'])('detects a missing %s file', async (ending) => {
    const storage = await RocksLogStorage.open(log, identity);
    await write(storage, { entries: [{ ...entry(1, 1), command: new Uint8Array(100_000) }] });
    await storage.close();
    rmSync(databaseFile(ending));
    expect((await openError()).reason).toBe('corrupt');
  });

  test('tolerates an unreadable options file', async () => {
    await fill();
    writeFileSync(join(databasePath(log), 'OPTIONS-000099'), 'nonsense');
    const storage = await RocksLogStorage.open(log, identity);
    expect(storage.lastIndex()).toBe(10);
    await storage.close();
  });

  test("rejects a newer format version and another member's log, with the reason", async () => {
    await fill();
    const other = await RocksLogStorage.open(log, { clusterId: 'other', memberId: 7 }).catch((error) => error);
    expect(other).toMatchObject({ reason: 'identity', found: identity });
    const json = Buffer.from('{"version":4}');
    const checksum = Buffer.alloc(4);
    checksum.writeUInt32LE(crc32(json));
    await changeRecord(Buffer.from('v'), () => Buffer.concat([checksum, json]));
    const error = await openError();
    expect([error.reason, error.message]).toEqual([
      'format',
      expect.stringContaining('format version 4, but this version of Trimast reads only versions 1 to 3'),
    ]);
  });
});

describe('recovery after a killed process', () => {
  test('keeps acknowledged appends, overwrites, compactions and hard states', async () => {
    const storage = await RocksLogStorage.open(log, identity);
    await write(storage, { entries: range(1, 9, 1), hardState: { term: 1, vote: 2, commit: 5 } });
    // This entry is too large for the journal, so it forces a checkpoint.
    await write(storage, { entries: [{ ...entry(10, 1), command: new Uint8Array(100_000) }] });
    await write(storage, { entries: range(8, 12, 2), hardState: { term: 2, vote: 7, commit: 8 } });
    await compact(storage, 6, 1, 4);
    await write(storage, { hardState: { term: 3, vote: 0, commit: 8 } });
    killed();
    for (let opening = 0; opening < 3; opening++) {
      const again = await RocksLogStorage.open(log, identity);
      expect([again.firstIndex(), again.lastIndex(), again.term(7), again.term(8)]).toEqual([5, 12, 1, 2]);
      expect(Buffer.from(again.entries(10, 11, 1)[0]!.command).toString()).toBe('10/2');
      expect(again.hardState()).toEqual({ term: 3, vote: 0, commit: 8 });
      expect(again.snapshot()).toMatchObject({ index: 6, term: 1 });
      await again.close();
    }
    await storage.close();
  });

  test('keeps all writes across many journal checkpoints and restarts', async () => {
    const command = new Uint8Array(3_000).fill(9);
    for (let life = 1, last = 0; life <= 3; life++) {
      const storage = await RocksLogStorage.open(log, identity);
      expect([storage.lastIndex(), storage.hardState().term]).toEqual([last, life - 1]);
      for (let count = 0; count < 400; count++)
        await write(storage, {
          entries: [{ ...entry(++last, life), command }],
          hardState: { term: life, vote: 1, commit: last - 1 },
        });
      const read = storage.entries(1, last + 1, Number.POSITIVE_INFINITY);
      expect(read.map(({ index }) => index)).toEqual(Array.from({ length: last }, (_, position) => position + 1));
      killed(`life-${life}`);
      await storage.close();
    }
  });

  test('drops a torn record that was never acknowledged', async () => {
    const storage = await RocksLogStorage.open(log, identity);
    await write(storage, { entries: range(1, 9, 1), hardState: { term: 1, vote: 2, commit: 5 } });
    // Simulate a power loss before the next write was synced, by restoring the TAIL file from before that write.
    await marked(9);
    copyFileSync(join(log, 'TAIL'), join(dir, 'TAIL'));
    await write(storage, { entries: range(10, 12, 1) });
    killed();
    copyFileSync(join(dir, 'TAIL'), join(log, 'TAIL'));
    const journal = join(log, 'JOURNAL');
    const bytes = readFileSync(journal);
    const [first, second] = recordEnds(bytes) as [number, number];
    for (const at of [first + 4, first + 17, first + 18, (first + second) >> 1, second - 1]) {
      writeFileSync(journal, Buffer.concat([bytes.subarray(0, at), Buffer.alloc(bytes.length - at)]));
      const copy = join(dir, `torn-${at}`);
      cpSync(log, copy, { recursive: true });
      const again = await RocksLogStorage.open(copy, identity);
      expect(again.lastIndex()).toBe(9);
      await write(again, { entries: range(10, 10, 2), hardState: { term: 2, vote: 1, commit: 9 } });
      await again.close();
    }
    await storage.close();
  });

  test('detects flipped bits in records that exist only in the journal, and the loss of the journal', async () => {
    const storage = await RocksLogStorage.open(log, identity);
    await write(storage, { entries: range(1, 9, 1), hardState: { term: 1, vote: 2, commit: 5 } });
    await write(storage, { entries: range(8, 10, 2), hardState: { term: 2, vote: 7, commit: 8 } });
    await marked(10);
    killed();
    const whole = log;
    const bytes = readFileSync(join(log, 'JOURNAL'));
    for (let at = 0; at < recordEnds(bytes).at(-1)!; at += 61) {
      log = join(dir, `damaged-${at}`);
      cpSync(whole, log, { recursive: true });
      const damaged = Buffer.from(bytes);
      damaged[at]! ^= 16;
      writeFileSync(join(log, 'JOURNAL'), damaged);
      expect((await openError()).reason).toBe('corrupt');
    }
    log = whole;
    await forgetJournal();
    expect((await openError()).message).toMatch(/was synced/);
    await storage.close();
  });
});

describe('a log that is in use', () => {
  test('cannot be opened again, and the error says why', async () => {
    const holder = await RocksLogStorage.open(log, identity);
    const error = await openError();
    expect([error.reason, error.message]).toEqual(['in-use', expect.stringContaining('this process has it open')]);
    await holder.close();
  });

  test('can be opened if its holder closes it within the timeout', async () => {
    const holder = await RocksLogStorage.open(log, identity);
    await write(holder, { entries: range(1, 3, 1) });
    const opening = RocksLogStorage.open(log, identity, { inUseTimeoutMs: 60_000 });
    // By the time the next open has failed, the waiting open has been refused at least once.
    await openError();
    await holder.close();
    const next = await opening;
    expect(next.lastIndex()).toBe(3);
    await next.close();
  });
});

describe('reading', () => {
  test('verifyPack detects damage that occurs while the log is open', async () => {
    const before = await RocksLogStorage.open(log, identity);
    for (let first = 1; first < 40; first += 3) await write(before, { entries: range(first, first + 2, 1) });
    // The entries are still only in the journal, which the next open verifies.
    for (const first of before.packs()) expect(await before.verifyPack(first)).toBe(0);
    await before.close();
    const storage = await RocksLogStorage.open(log, identity);
    for (const first of storage.packs()) expect(await storage.verifyPack(first)).toBeGreaterThan(0);
    await changeRecord(entryKey(7), flip(200));
    await expect(storage.verifyPack(7)).rejects.toMatchObject({
      reason: 'corrupt',
      message: expect.stringContaining('entries from 7 on cannot be read'),
    });
    await storage.close();
  });
});

// Commit 8b724f9 wrote the fixture v3-erased. The logs in v3-erased and v3-layout2 went through one `erase`, and their
// last entries are only in the journal.
describe.each(['v1', 'v2', 'v3', 'v3-erased', 'v3-layout2'])('the fixture of %s', (version) => {
  test('opens with the current code', async () => {
    cpSync(join(import.meta.dirname, 'fixtures', version), dir, { recursive: true });
    const storage = await RocksLogStorage.open(log, identity);
    expect([storage.firstIndex(), storage.lastIndex()]).toEqual([5, 10]);
    expect(storage.entries(5, 11, 10_000).map(({ index, term, kind }) => [index, term, kind])).toEqual([
      [5, 1, 'command'],
      [6, 1, 'command'],
      [7, 1, 'command'],
      [8, 2, 'empty'],
      [9, 2, 'command'],
      [10, 2, 'command'],
    ]);
    expect(Buffer.from(storage.entries(9, 10, 100)[0]!.command).toString()).toBe('9/2');
    expect(storage.hardState()).toEqual({ term: 2, vote: 7, commit: 8 });
    expect(storage.snapshot()).toMatchObject({ index: 6, term: 1 });
    await write(storage, { entries: range(11, 11, 2) });
    await storage.close();
    const again = await RocksLogStorage.open(log, identity);
    expect([again.firstIndex(), again.lastIndex(), again.term(7), again.term(8)]).toEqual([5, 11, 1, 2]);
    await again.close();
    const chunks: Buffer[] = [];
    for await (const chunk of readSnapshot(snapshotPath(dir, { index: 6, term: 1 }), { index: 6, term: 1 }))
      chunks.push(chunk);
    expect([chunks[0]!.toString(), chunks[1]!.length]).toEqual(['state at 6', 100]);
  });
});

/** Mounts an 8 MiB tmpfs. Returns undefined if this user may not mount. */
function smallDisk(): string | undefined {
  const target = join(dir, 'small');
  mkdirSync(target);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', target], { stdio: 'ignore' });
    return target;
  } catch {
    return undefined;
  }
}

test('a full disk is reported as such, and no acknowledged write is lost', async (context) => {
  const disk = smallDisk();
  if (!disk) return context.skip('needs root to mount a small tmpfs');
  try {
    const failed = Promise.withResolvers<Error>();
    log = join(disk, 'log');
    const storage = await RocksLogStorage.open(log, identity, { onError: failed.resolve });
    let acknowledged = 0;
    const command = new Uint8Array(1 << 20).fill(7);
    const fillUp = async () => {
      for (let index = 1; ; index++) {
        await write(storage, { entries: [{ ...entry(index, 1), command }] });
        acknowledged = index;
      }
    };
    const error = await Promise.race([failed.promise, fillUp()]);
    expect((error as unknown as { reason: StorageErrorReason }).reason).toBe('no-space');
    expect((error as Error).message).toMatch(/Free up space/);
    await storage.close();
    execFileSync('mount', ['-o', 'remount,size=64m', disk]);
    // The test continues with a copy, because the binding cannot reopen the same path after a failed write. In
    // production, that failure ends the process.
    killed();
    const again = await RocksLogStorage.open(log, identity);
    expect(again.lastIndex()).toBeGreaterThanOrEqual(acknowledged);
    expect(acknowledged).toBeGreaterThan(0);
    await again.close();

    const writer = await SnapshotWriter.create(disk, { index: 1, term: 1 }, 'own');
    const written = (async () => {
      for (;;) await writer.write(command);
    })();
    await expect(written).rejects.toMatchObject({ name: 'StorageError', reason: 'no-space' });
    await writer.abort();
  } finally {
    execFileSync('umount', ['-l', disk]);
  }
});
