import { chmodSync, lstatSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { closeFolder, closeTree } from './private-directory.ts';

let dir: string;
const mode = (path: string) => lstatSync(join(dir, path)).mode & 0o7777;

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'closed-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

describe('closeFolder', () => {
  it('creates a directory with mode 0700, and restricts an existing one', () => {
    closeFolder(join(dir, 'new/deep'));
    mkdirSync(join(dir, 'old'));
    chmodSync(join(dir, 'old'), 0o755);
    closeFolder(join(dir, 'old'));
    expect([mode('new'), mode('new/deep'), mode('old')]).toEqual([0o700, 0o700, 0o700]);
  });

  it("restricts the target of a symbolic link, and keeps the target's sticky bit", () => {
    mkdirSync(join(dir, 'target'));
    chmodSync(join(dir, 'target'), 0o1755);
    symlinkSync(join(dir, 'target'), join(dir, 'link'));
    closeFolder(join(dir, 'link'));
    expect(mode('target')).toBe(0o1700);
  });
});

describe('closeTree', () => {
  it('removes group and other permissions from the whole tree, but does not follow symbolic links', () => {
    mkdirSync(join(dir, 'data/log'), { recursive: true });
    mkdirSync(join(dir, 'other'));
    for (const path of ['data/log/1.sst', 'data/run.sh', 'other/file']) writeFileSync(join(dir, path), '');
    for (const path of ['data', 'data/log', 'data/run.sh', 'other']) chmodSync(join(dir, path), 0o755);
    for (const path of ['data/log/1.sst', 'other/file']) chmodSync(join(dir, path), 0o644);
    symlinkSync(join(dir, 'other'), join(dir, 'data/link'));
    expect(closeTree(join(dir, 'data'))).toEqual([]);
    const inside = ['data', 'data/log', 'data/log/1.sst', 'data/run.sh'];
    expect(inside.map(mode)).toEqual([0o700, 0o700, 0o600, 0o700]);
    expect([mode('other'), mode('other/file')]).toEqual([0o755, 0o644]);
  });

  it('accepts a missing path', () => {
    expect(closeTree(join(dir, 'missing'))).toEqual([]);
  });
});
