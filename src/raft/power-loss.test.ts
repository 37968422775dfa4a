/**
 * Runs the log on ext4 on a loop device. A copy of the image holds what reached the device but not the page cache, like
 * a disk after a power loss.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { LogDatabase, loadBinding } from './log-database.ts';
import { RocksLogStorage } from './rocks-log-storage.ts';

const identity = { clusterId: 'fixture', memberId: 7 };
let dir: string;
let disk: string;
let mounts: string[];

beforeEach((context) => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-power-'));
  disk = join(dir, 'disk');
  mounts = [];
  const isMade = spawnSync('mkfs.ext4', ['-q', '-b4096', '-Elazy_itable_init=0', `${disk}.img`, '128M']).status === 0;
  if (!isMade || !mount(disk)) context.skip('needs root, mkfs.ext4 and a loop device');
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const path of mounts) execFileSync('umount', ['-l', path]);
  rmSync(dir, { recursive: true, force: true });
});

function mount(path: string): boolean {
  mkdirSync(path);
  // These options keep the file system from making data durable early: it commits its journal only every ten minutes,
  // and does not flush on rename.
  if (spawnSync('mount', ['-o', 'loop,commit=600,noauto_da_alloc', `${path}.img`, path]).status !== 0) return false;
  mounts.push(path);
  return true;
}

/** Returns a directory with the files that would survive a power loss now. */
function afterPowerLoss(): string {
  const copy = join(mkdtempSync(join(dir, 'copy-')), 'disk');
  // Repeat until the image did not change during the copy.
  do execFileSync('cp', ['--sparse=always', `${disk}.img`, `${copy}.img`]);
  while (spawnSync('cmp', ['-s', `${disk}.img`, `${copy}.img`]).status === 1);
  expect(mount(copy)).toBe(true);
  cpSync(copy, `${copy}.files`, { recursive: true });
  execFileSync('umount', [mounts.pop()!]);
  return `${copy}.files`;
}

test('a write to the database survives a power loss, and the same write without its sync does not', async () => {
  const [synced, control, value] = [Buffer.from('a'), Buffer.from('b'), Buffer.alloc(20_000, 1)];
  const db = new LogDatabase(join(disk, 'db'));
  db.write([{ key: synced, value }]);
  vi.spyOn(loadBinding().RocksDatabase.prototype, 'syncWalSync').mockReturnValue();
  db.write([{ key: control, value }]);
  const left = new LogDatabase(join(afterPowerLoss(), 'db'));
  expect(await left.getMany([synced, control])).toEqual([value, undefined]);
  left.close();
  db.close();
});

test('acknowledged entries survive a power loss after an upgrade, a flush, an erase and a downgrade', async () => {
  cpSync(join(import.meta.dirname, 'fixtures/v3'), disk, { recursive: true });
  execFileSync('sync', ['-f', disk]);
  const log = await RocksLogStorage.open(join(disk, 'log'), identity);
  const append = (bytes: number) => {
    const index = log.lastIndex() + 1;
    const command = Buffer.alloc(bytes, index);
    const entries = [{ index, term: 2, kind: 'command', origin: 1, sequence: index, command } as const];
    return new Promise<void>((resolve) => log.write({ entries, sync: true }, resolve));
  };
  const check = async () => {
    const path = join(afterPowerLoss(), 'log');
    expect(existsSync(join(path, 'CURRENT'))).toBe(true);
    // Opening verifies every entry.
    const left = await RocksLogStorage.open(path, identity);
    expect([left.firstIndex(), left.lastIndex(), left.hardState()]).toEqual([
      log.firstIndex(),
      log.lastIndex(),
      log.hardState(),
    ]);
    await left.close();
  };
  await append(100_000);
  await check();
  // The first entry exceeds a write buffer, and the last is small enough for the journal.
  for (const bytes of [5 << 20, 100_000, 100_000, 100]) await append(bytes);
  await check();
  log.compact({ index: 13, term: 2 }, 13);
  await new Promise<void>((resolve) => expect(log.erase(13, resolve)).toBe(true));
  await check();
  await append(100);
  await log.close({ downgrade: true });
  await check();
}, 180_000);
