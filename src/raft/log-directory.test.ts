/**
 * Tests both layouts of the log directory (log-directory.ts), using the RocksDB binding of the released versions as the
 * reference.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { databasePath, LogDirectory, writeLogDirectory } from './log-directory.ts';
import { downgradeLog, inspectFolder } from './offline.ts';

let dir: string;
let log: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-layout-'));
  log = join(dir, 'log');
  cpSync(join(import.meta.dirname, 'fixtures/v3'), dir, { recursive: true });
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const added = { key: Buffer.from('x'), value: Buffer.alloc(100_000, 'added') };

async function upgradeAndWrite(): Promise<void> {
  const directory = new LogDirectory(log);
  await directory.upgrade();
  directory.db.write([added]);
  directory.close();
}

function rowsOf(path: string): string[] {
  const directory = new LogDirectory(path);
  const rows = [...directory.db.rows()].flatMap(({ key, value }) => [key.toString('hex'), value.toString('hex')]);
  directory.close();
  return rows;
}

test('inspection does not modify a layout 1 database', async () => {
  const names = readdirSync(log).filter((name) => name !== 'JOURNAL');
  const contents = () => names.map((name) => readFileSync(join(log, name), 'hex'));
  const before = contents();
  expect(await inspectFolder(dir)).toMatchObject({ state: 'ok', lastIndex: 10 });
  expect(contents()).toEqual(before);
  expect(existsSync(databasePath(log))).toBe(false);
});

test('after a crash during conversion, CURRENT determines the layout', async () => {
  const before = rowsOf(log);
  await upgradeAndWrite();
  const after = rowsOf(log);
  const guard = readFileSync(join(log, 'CURRENT'));
  cpSync(join(import.meta.dirname, 'fixtures/v3/log'), log, { recursive: true });
  cpSync(log, join(dir, 'not-switched'), { recursive: true });
  writeFileSync(join(log, 'CURRENT'), guard);
  expect(after).not.toEqual(before);
  expect([rowsOf(join(dir, 'not-switched')), rowsOf(log)]).toEqual([before, after]);
});

test('a damaged CURRENT file makes opening fail, and the database in db/ is kept', async () => {
  await upgradeAndWrite();
  writeFileSync(join(log, 'CURRENT'), 'MANIFEST-000001\n');
  expect(() => new LogDirectory(log)).toThrow('does not name an existing manifest');
  expect(existsSync(join(databasePath(log), 'CURRENT'))).toBe(true);
});

test.each([0, 1, 6, 7, 8])(
  'RocksDB reads an image in which a row ends %i bytes before the end of its block',
  async (left) => {
    const overheadBytes = 25;
    const sizes = [32_768 - overheadBytes - left, 127, 128, 100_000, 1];
    const rows = sizes.map((size, index) => ({
      key: Buffer.of(97 + index),
      value: Buffer.alloc(size, `row ${index}`),
    }));
    await writeLogDirectory(log, rows, {});
    expect(rowsOf(log)).toEqual(rows.flatMap(({ key, value }) => [key.toString('hex'), value.toString('hex')]));
  },
);

/**
 * A script that opens the log with the released versions' binding, prints the rows or the error, and keeps the database
 * open until its stdin closes.
 */
const released = `
  const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' };
  const db = new (require('@nxtedition/rocksdb').RocksLevel)(process.argv[1], encodings);
  db.open({ createIfMissing: true, compaction: 'universal' })
    .then(() => db.querySync({ ...encodings, limit: 100 }).rows.map((bytes) => bytes.toString('hex')))
    .catch(({ cause }) => cause.code + ' ' + cause.message)
    .then((result) => {
      console.log(JSON.stringify(result));
      process.stdin.resume().on('end', () => db.close());
    });`;
const cwd = import.meta.dirname;
const readAsReleased = (): unknown =>
  JSON.parse(execFileSync(process.execPath, ['-e', released, log], { cwd, encoding: 'utf8', input: '' }));

// The released versions' binding needs AVX2.
describe.runIf(spawnSync('grep', ['-qw', 'avx2', '/proc/cpuinfo']).status === 0)('released versions', () => {
  test('refuse layout 2 without calling it corrupt, and read every row after a downgrade', async () => {
    await upgradeAndWrite();
    const refusal = readAsReleased();
    expect(refusal).toContain('trimast downgrade-log');
    expect(refusal).not.toMatch(/corruption|checksum/i);
    await inspectFolder(dir);
    const rows = rowsOf(log);
    expect(rows).toContain(added.value.toString('hex'));
    expect(await downgradeLog(dir)).toBe(true);
    expect(existsSync(databasePath(log))).toBe(false);
    expect(readAsReleased()).toEqual(rows);
    expect(rowsOf(log)).toEqual(rows);
  });

  test('lock this version out while they have the log open', async () => {
    const holder = spawn(process.execPath, ['-e', released, log], { cwd });
    onTestFinished(() => void holder.kill());
    await once(holder.stdout, 'data');
    await expect(downgradeLog(dir)).rejects.toMatchObject({ reason: 'in-use' });
    holder.stdin.end();
    await once(holder, 'exit');
    expect(await inspectFolder(dir)).toMatchObject({ state: 'ok', lastIndex: 10 });
  });
});
