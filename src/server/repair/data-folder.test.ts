import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  discardContent,
  endRebuild,
  hasLog,
  listSetAside,
  pruneSetAside,
  readDisk,
  readRebuild,
  writeDisk,
  writeRebuild,
} from './data-folder.ts';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'trimast-folder-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

test('discarding moves the content aside and keeps the identity key and REBUILD, and pruning keeps the two newest copies', () => {
  writeFileSync(join(dir, 'identity.key'), 'key');
  const rebuild = { phase: 'discard', reason: 'because', since: 'now' } as const;
  writeRebuild(dir, rebuild);
  for (const second of [1, 2, 3]) {
    mkdirSync(join(dir, 'log'));
    writeFileSync(join(dir, 'log/CURRENT'), '');
    writeFileSync(join(dir, `snapshot-${second}-1`), '');
    expect(hasLog(dir)).toBe(true);
    discardContent(dir, new Date(second * 1000));
    expect(hasLog(dir)).toBe(false);
  }
  pruneSetAside(dir);
  expect(readdirSync(dir).sort()).toEqual([
    'REBUILD',
    'corrupt-19700101T000002000Z',
    'corrupt-19700101T000003000Z',
    'identity.key',
  ]);
  expect(readdirSync(join(dir, 'corrupt-19700101T000003000Z')).sort()).toEqual(['log', 'snapshot-3-1']);
  expect(readRebuild(dir)).toEqual(rebuild);
  endRebuild(dir);
  expect(readRebuild(dir)).toBeUndefined();
});

test('a data directory keeps its disk ID until its content is discarded, then gets a new one', () => {
  const { mark } = readDisk(dir);
  writeDisk(dir, { mark, founders: [] });
  expect(readDisk(dir)).toEqual({ mark, founders: [] });
  discardContent(dir, new Date());
  const next = readDisk(dir);
  expect(next.mark).not.toBe(mark);
  expect(next.founders).toBeUndefined();
});

test('repeated failed rebuilds keep the original data and that of earlier epochs, and leave a bounded number of copies', () => {
  mkdirSync(join(dir, 'before-epoch-2-x'));
  for (let second = 1; second < 10; second++) discardContent(dir, new Date(second * 1000), `attempt ${second}`);
  expect(listSetAside(dir).map(({ reason }) => reason)).toEqual([
    undefined,
    ...[1, 2, 3, 9].map((n) => `attempt ${n}`),
  ]);
});

test('an unreadable DISK file causes an error instead of being replaced', () => {
  symlinkSync('DISK', join(dir, 'DISK'));
  expect(() => readDisk(dir)).toThrow('ELOOP');
});
