import { mkdtempSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { FolderTarget } from '../../backup/folder-target.ts';
import { surplusBackups } from '../../backup/index.ts';
import { expireUpgradeBackups, writeUpgradeBackup } from './upgrade-backup.ts';

let folder: string;
let target: FolderTarget;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-upgrade-backup-'));
  target = new FolderTarget(folder);
  vi.spyOn(target, 'freeBytes').mockResolvedValue(2 ** 40);
});
afterEach(() => rmSync(folder, { recursive: true }));

/** The revision rises with the month, unless `more` sets it. */
async function backUp(month: number, version = '0.2.0', clusterId = 'c', more = {}): Promise<string> {
  async function* chunks() {
    yield Buffer.from('state');
  }
  const snapshot = { clusterId, version, epoch: 1, revision: month, appliedIndex: month, chunks: chunks(), ...more };
  const name = await writeUpgradeBackup(target, snapshot, `2026-0${month}-01T00:00:00.000Z`);
  await expireUpgradeBackups(target, snapshot, name);
  return name;
}

test('an upgrade deletes only the oldest backups that upgrades of the same cluster and version wrote', async () => {
  const users = ['trimast-c-r1-20200101T000000Z.backup', 'trimast-c-r1-20200101T000000Z-scheduled.backup', 'my.backup'];
  for (const name of users) writeFileSync(join(folder, name), '');
  const others = [await backUp(1), await backUp(1, '0.3.0', 'other')];
  const repeated: string[] = [];
  for (const month of [3, 4, 5, 6]) repeated.push(await backUp(month, '0.3.0'));
  // The clock has gone back, but the backup just taken stays.
  const last = await backUp(2, '0.3.0', 'c', { revision: 7 });
  expect(readdirSync(folder).sort()).toEqual([...users, ...others, ...repeated, last].sort());
  const next = await backUp(8, '0.3.0');
  expect(readdirSync(folder).sort()).toEqual([...users, ...others, ...repeated.toSpliced(1, 2), last, next].sort());
});

test.each([
  ['another epoch', { epoch: 2 }, 100],
  ['the same epoch and a lower revision', {}, 0],
])('upgrades of a restored copy with %s delete no backup of the original', async (_, more, offset) => {
  const originals: string[] = [];
  for (const month of [1, 2, 3, 4]) originals.push(await backUp(month, '0.2.0', 'c', { revision: 50 + month }));
  for (const month of [5, 6, 7, 8, 9]) await backUp(month, '0.2.0', 'c', { ...more, revision: month + offset });
  expect(readdirSync(folder)).toEqual(expect.arrayContaining(originals));
});

test('repeated runs do not push out a backup of the last week', async () => {
  const names = [await backUp(1)];
  for (const revision of [2, 3, 4, 5, 6]) names.push(await backUp(2, '0.2.0', 'c', { revision }));
  expect(readdirSync(folder).sort()).toEqual(names.sort());
});

test('revisions decide which backups are the newest, whatever the clock said', async () => {
  const names: string[] = [];
  for (const [revision, month] of [5, 4, 2, 1, 9].entries())
    names.push(await backUp(month, '0.2.0', 'c', { revision }));
  expect(readdirSync(folder).sort()).toEqual(names.toSpliced(1, 1).sort());
});

test("a schedule's retention neither counts nor deletes the backup of an upgrade", async () => {
  await backUp(1);
  expect(surplusBackups(await target.list(), 'c', 0)).toEqual([]);
});

test('a backup that would nearly fill the disk fails, and leaves the directory as it was', async () => {
  const before = await backUp(1);
  vi.spyOn(target, 'freeBytes').mockResolvedValue(200 * 2 ** 20);
  await expect(backUp(2)).rejects.toThrow('less than 256 MiB free');
  expect(readdirSync(folder)).toEqual([before]);
});

test('a backup that does not read back whole fails and is removed', async () => {
  const write = target.write.bind(target);
  vi.spyOn(target, 'write').mockImplementation(async (name, content) => {
    await write(name, content);
    truncateSync(join(folder, name), 40);
  });
  await expect(backUp(1)).rejects.toMatchObject({ code: 'damaged' });
  expect(readdirSync(folder)).toEqual([]);
});
