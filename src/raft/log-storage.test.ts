/**
 * The suite that every log storage must pass, followed by tests specific to RocksLogStorage. `reopen` closes the
 * storage cleanly and opens it again.
 */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Entry } from './core/types.ts';
import type { LogStorage, LogWrite } from './log-storage.ts';
import { MemoryLogStorage } from './memory-log-storage.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';

const identity = { clusterId: 'c', memberId: 1 };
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

let dir: string;
let storage: LogStorage;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-log-'));
});
afterEach(async () => {
  await storage.close();
  rmSync(dir, { recursive: true, force: true });
});

function write(batch: Omit<LogWrite, 'sync'>): Promise<void> {
  return new Promise((resolve) => storage.write({ ...batch, sync: true }, resolve));
}

const implementations = [
  {
    name: 'MemoryLogStorage',
    open: async () => new MemoryLogStorage(),
    async reopen() {
      (storage as MemoryLogStorage).crash(0);
    },
  },
  {
    name: 'RocksLogStorage',
    open: () => RocksLogStorage.open(dir, identity),
    async reopen() {
      await storage.close();
      storage = await RocksLogStorage.open(dir, identity);
    },
  },
];

describe.each(implementations)('$name', ({ open, reopen }) => {
  beforeEach(async () => {
    storage = await open();
  });

  const contents = () =>
    storage
      .entries(storage.firstIndex(), storage.lastIndex() + 1, Number.POSITIVE_INFINITY)
      .map(({ checksum: _, ...rest }) => rest);

  test('is empty at first', () => {
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(0)]).toEqual([1, 0, 0]);
    expect(storage.hardState()).toEqual({ term: 0, vote: 0, commit: 0 });
  });

  test('keeps entries and hard state across a reopen', async () => {
    await write({ entries: range(1, 3, 1), hardState: { term: 1, vote: 2, commit: 2 } });
    await write({ entries: range(4, 5, 2) });
    await reopen();
    expect(contents()).toEqual([...range(1, 3, 1), ...range(4, 5, 2)]);
    expect([1, 3, 4, 5, 6].map((index) => storage.term(index))).toEqual([1, 1, 2, 2, undefined]);
    expect(storage.hardState()).toEqual({ term: 1, vote: 2, commit: 2 });
  });

  test('new entries replace everything from their first index on', async () => {
    await write({ entries: range(1, 9, 1) });
    await write({ entries: [entry(4, 2)] });
    const expected = [...range(1, 3, 1), entry(4, 2)];
    expect(contents()).toEqual(expected);
    await reopen();
    expect(contents()).toEqual(expected);
    expect(storage.term(5)).toBeUndefined();
  });

  test('completes writes in order, including those submitted from a completion callback', async () => {
    const done: number[] = [];
    const all = Promise.withResolvers<void>();
    const next = (index: number) =>
      storage.write({ entries: [entry(index, 1)], sync: true }, () => {
        done.push(index);
        // On a fast disk these writes find the storage idle; otherwise several of them queue.
        if (index % 3 === 0 && index < 90) for (const step of [1, 2, 3]) next(index + step);
        if (index === 90) all.resolve();
      });
    for (const index of [1, 2, 3]) next(index);
    await all.promise;
    expect(done).toEqual(Array.from({ length: 90 }, (_, position) => position + 1));
    expect(storage.lastIndex()).toBe(90);
  });

  test('entries stops at the byte limit but returns at least one entry', async () => {
    await write({ entries: range(1, 9, 1) });
    expect(storage.entries(2, 9, 1)).toEqual([entry(2, 1)]);
    expect(storage.entries(2, 9, 110).length).toBe(2);
  });

  test('compact keeps the tail, the term of the last compacted entry and the snapshot', async () => {
    await write({ entries: [...range(1, 5, 1), ...range(6, 9, 2)] });
    storage.compact({ index: 7, term: 2 }, 5);
    const check = () => {
      expect([storage.firstIndex(), storage.lastIndex(), storage.term(5), storage.term(4)]).toEqual([
        6,
        9,
        1,
        undefined,
      ]);
      expect(contents()).toEqual(range(6, 9, 2));
      expect(storage.snapshot()).toEqual({ index: 7, term: 2 });
    };
    check();
    await reopen();
    check();
  });

  test('erase keeps the uncompacted entries and accepts concurrent writes', async () => {
    await write({ entries: [...range(1, 5, 1), ...range(6, 9, 2)], hardState: { term: 2, vote: 1, commit: 8 } });
    storage.compact({ index: 7, term: 2 }, 6);
    // Calling `prepareErase` is optional: the second erase in this test skips it.
    while (!storage.prepareErase()) await new Promise((resolve) => setTimeout(resolve, 10));
    const erased = Promise.withResolvers<void>();
    expect(storage.erase(6, erased.resolve)).toBe(true);
    await Promise.all([write({ entries: range(10, 11, 2) }), write({ entries: range(11, 12, 3) }), erased.promise]);
    const check = () => {
      expect(contents()).toEqual([...range(7, 10, 2), ...range(11, 12, 3)]);
      expect([storage.term(6), storage.snapshot(), storage.erasedTo()]).toEqual([2, { index: 7, term: 2 }, 6]);
      expect(storage.hardState()).toEqual({ term: 2, vote: 1, commit: 8 });
    };
    check();
    await reopen();
    check();
    storage.compact({ index: 12, term: 3 }, 12);
    const again = Promise.withResolvers<void>();
    expect(storage.erase(12, again.resolve)).toBe(true);
    await again.promise;
    await reopen();
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(12)]).toEqual([13, 12, 3]);
  });

  test('a received snapshot replaces the log, and entries continue after it', async () => {
    await write({ entries: range(1, 5, 1) });
    await write({ snapshot: { index: 20, term: 3 }, hardState: { term: 3, vote: 0, commit: 20 } });
    expect([storage.firstIndex(), storage.lastIndex(), storage.term(20)]).toEqual([21, 20, 3]);
    await write({ entries: range(21, 22, 3) });
    await reopen();
    expect(contents()).toEqual(range(21, 22, 3));
    expect(storage.snapshot()).toEqual({ index: 20, term: 3 });
  });
});

describe('RocksLogStorage', () => {
  beforeEach(async () => {
    storage = await RocksLogStorage.open(dir, identity);
  });

  test('open refuses the directory of another member or cluster', async () => {
    await storage.close();
    await expect(RocksLogStorage.open(dir, { clusterId: 'c', memberId: 2 })).rejects.toThrow(/belongs to member 1/);
    await expect(RocksLogStorage.open(dir, { clusterId: 'd', memberId: 1 })).rejects.toThrow(/of cluster "c"/);
  });

  /** Returns the files that contain the text. RocksDB may delete files during the search. */
  const filesWith = (text: string) =>
    readdirSync(dir, { recursive: true, encoding: 'utf8' })
      .map((name) => join(dir, name))
      .filter((path) => existsSync(path) && spawnSync('grep', ['-qaF', text, path]).status === 0);

  test("if the writer's source file is gone, prepareErase stays false and writes continue", async () => {
    await storage.close();
    const file = join(dir, 'writer.mjs');
    writeFileSync(file, `import ${JSON.stringify(new URL('./log-writer-thread.ts', import.meta.url).href)};`);
    storage = await RocksLogStorage.open(dir, identity, { writerUrl: pathToFileURL(file) });
    await write({ entries: range(1, 3, 1) });
    rmSync(file);
    expect(storage.prepareErase()).toBe(false);
    await new Promise((resolve) => setTimeout(resolve, 500));
    expect(storage.prepareErase()).toBe(false);
    await write({ entries: range(4, 5, 1) });
    expect(storage.lastIndex()).toBe(5);
  });

  test('erased entries remain in no journal, write-ahead log, table or blob file', async () => {
    const large = (index: number, text: string) => ({ ...entry(index, 1), command: Buffer.from(text.repeat(20_000)) });
    await write({ entries: [{ ...entry(1, 1), command: Buffer.from('small secret') }] });
    expect(filesWith('small secret')).toEqual([join(dir, 'JOURNAL')]);
    // Fill several write buffers, so that tables are written too.
    const random = () => randomBytes(10).toString('hex');
    for (let index = 2; index < 60; index++) await write({ entries: [large(index, `large secret ${random()}`)] });
    await write({ entries: range(60, 61, 1) });
    expect(filesWith('large secret')).toContainEqual(expect.stringMatching(/\.blob$/));
    storage.compact({ index: 60, term: 1 }, 60);
    const erased = Promise.withResolvers<void>();
    expect(storage.erase(60, erased.resolve)).toBe(true);
    await erased.promise;
    expect([...filesWith('small secret'), ...filesWith('large secret')]).toEqual([]);
    expect(readdirSync(dirname(dir)).filter((name) => name.startsWith(basename(dir)))).toEqual([basename(dir)]);
  });

  test('loses nothing in a crash between the two renames that replace the log directory', async () => {
    await write({ entries: range(1, 3, 1) });
    await storage.close();
    renameSync(dir, `${dir}.next`);
    mkdirSync(`${dir}.old`);
    storage = await RocksLogStorage.open(dir, identity);
    expect(storage.lastIndex()).toBe(3);
    expect(existsSync(`${dir}.old`)).toBe(false);
  });

  test('reads entries that were evicted from memory', async () => {
    const large = Buffer.alloc(8 << 20, 1);
    for (let index = 1; index <= 6; index++) await write({ entries: [{ ...entry(index, 1), command: large }] });
    expect(storage.entries(1, 3, Number.POSITIVE_INFINITY).map(({ index }) => index)).toEqual([1, 2]);
  });
});
