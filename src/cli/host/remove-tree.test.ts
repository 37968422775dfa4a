import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { removeTree } from './remove-tree.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-tree-'));
  for (const path of ['state/pods/a/volume', 'state/images', 'elsewhere'])
    mkdirSync(join(folder, path), { recursive: true });
  for (const path of ['state/pods/a/volume/precious', 'state/images/x', 'elsewhere/mine'])
    writeFileSync(join(folder, path), 'text');
  symlinkSync(join(folder, 'elsewhere'), join(folder, 'state/link'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

/** A line of /proc/self/mountinfo. */
const mount = (path: string) => `36 35 8:1 / ${join(folder, path)} rw - ext4 /dev/sda1 rw\n`;

test('removes the whole tree without following symbolic links', () => {
  expect(removeTree(join(folder, 'state'), '')).toEqual([]);
  expect(existsSync(join(folder, 'state'))).toBe(false);
  expect(readFileSync(join(folder, 'elsewhere/mine'), 'utf8')).toBe('text');
  expect(removeTree(join(folder, 'state'), '')).toEqual([]);
});

test('keeps and reports mount points below, including bind mounts of the same device', () => {
  const point = join(folder, 'state/pods/a/volume');
  expect(removeTree(join(folder, 'state'), mount('state/pods/a/volume'))).toEqual([point]);
  expect(existsSync(join(point, 'precious'))).toBe(true);
  expect(existsSync(join(folder, 'state/images'))).toBe(false);
});

test('empties but keeps a directory that is itself a mount point', () => {
  expect(removeTree(join(folder, 'state'), mount('state'))).toEqual([]);
  expect(existsSync(join(folder, 'state'))).toBe(true);
  expect(existsSync(join(folder, 'state/images'))).toBe(false);
});

test('keeps spared paths and their parent directories', () => {
  const precious = join(folder, 'state/pods/a/volume/precious');
  expect(removeTree(join(folder, 'state'), '', new Set([precious]))).toEqual([]);
  expect(readFileSync(precious, 'utf8')).toBe('text');
  expect(existsSync(join(folder, 'state/images'))).toBe(false);
});
