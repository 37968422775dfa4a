import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { PkiDirectory, writeAtomically } from '../../pki/pki-directory.ts';
import { writeDurably } from '../tls/pair-files.ts';
import { makeDirectory, makeDirectorySync, removeDurablySync, replaceFile, replaceFileSync } from './durable-file.ts';
import { writeKept } from './state-file.ts';

/**
 * Records every sync under the name that the file had at that moment. `failure` makes the syncs of matching paths fail.
 */
const disk = vi.hoisted(() => ({
  synced: [] as string[],
  failure: undefined as { path: RegExp; code: string } | undefined,
  sync(path: string): void {
    if (this.failure?.path.test(path)) throw Object.assign(new Error(this.failure.code), { code: this.failure.code });
    this.synced.push(path);
  },
}));

vi.mock('node:fs', async (original) => {
  const real = await original<typeof fs>();
  return { ...real, fsyncSync: (file: number) => disk.sync(real.readlinkSync(`/proc/self/fd/${file}`)) };
});
vi.mock('node:fs/promises', async (original) => {
  const real = await original<typeof fs.promises>();
  const open: typeof real.open = async (...args) => {
    const file = await real.open(...args);
    return Object.assign(file, { sync: async () => disk.sync(await real.readlink(`/proc/self/fd/${file.fd}`)) });
  };
  return { ...real, open };
});

let dir: string;
const synced = () => disk.synced.map((path) => relative(dir, path).replace(/\.\w+\.tmp$/, '.tmp') || '.');

beforeEach(() => {
  dir = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'durable-')));
  Object.assign(disk, { synced: [], failure: undefined });
});
afterEach(() => fs.rmSync(dir, { recursive: true, force: true }));

describe.each<[string, (path: string) => unknown]>([
  ['replaceFile', (path) => replaceFile(path, '1\n')],
  ['replaceFileSync', (path) => replaceFileSync(path, '1\n')],
  ['writeAtomically', (path) => writeAtomically(path, '1\n', 0o600)],
  ['writeDurably', (path) => writeDurably(path, '1\n', 0o600)],
  ['writeKept', (path) => writeKept(path, 1)],
])('%s', (_, writeFile) => {
  const write = async () => writeFile(join(dir, 'file'));
  const read = (name = 'file') => fs.readFileSync(join(dir, name), 'utf8');

  test('syncs the content before the rename, and then the directory', async () => {
    await write();
    expect(synced()).toEqual(['file.tmp', '.']);
    expect([read(), fs.statSync(join(dir, 'file')).mode & 0o777]).toEqual(['1\n', 0o600]);
  });

  test('keeps the old content and leaves no temporary file when the sync fails', async () => {
    fs.writeFileSync(join(dir, 'file'), 'old');
    disk.failure = { path: /\.tmp$/, code: 'ENOSPC' };
    await expect(write()).rejects.toThrow('ENOSPC');
    expect([read(), fs.readdirSync(dir)]).toEqual(['old', ['file']]);
  });

  test('reports an I/O error from syncing the directory, but accepts a file system that cannot sync directories', async () => {
    disk.failure = { path: /durable-\w+$/, code: 'EIO' };
    await expect(write()).rejects.toThrow('EIO');
    disk.failure = { path: /durable-\w+$/, code: 'EINVAL' };
    await write();
  });

  test('replaces a symbolic link instead of following it', async () => {
    fs.writeFileSync(join(dir, 'other'), 'other');
    fs.symlinkSync('other', join(dir, 'file'));
    await write();
    expect([read(), read('other')]).toEqual(['1\n', 'other']);
  });
});

test.each([makeDirectory, makeDirectorySync])('%o syncs the parent of each new directory', async (make) => {
  await make(join(dir, 'a/b/c/'));
  await make(join(dir, 'a/b'));
  expect(synced()).toEqual(['a/b', 'a', '.']);
});

test('removeDurablySync syncs the parent, and accepts a missing path', () => {
  fs.mkdirSync(join(dir, 'a/b'), { recursive: true });
  removeDurablySync(join(dir, 'a'));
  removeDurablySync(join(dir, 'a/b'));
  expect([fs.readdirSync(dir), synced()]).toEqual([[], ['.']]);
});

test("a new CA's certificate is synced after its keys, because the certificate marks the CA as complete", async () => {
  await new PkiDirectory(join(dir, 'pki')).init('test');
  const files = ['service-account.key', 'ca.key', 'ca.crt'];
  expect(synced()).toEqual(['.', ...files.flatMap((name) => [`pki/${name}.tmp`, 'pki'])]);
});

test('empty key files are reported with a power cut as the likely cause, and the CA key is not replaced', async () => {
  for (const name of ['ca.crt', 'ca.key', 'service-account.key']) fs.writeFileSync(join(dir, name), '');
  await expect(new PkiDirectory(dir).init('test')).rejects.toThrow(/service-account\.key.* empty.*power cut.*Restore/);
  await expect(new PkiDirectory(dir).ensure('a', { commonName: 'a' } as never)).rejects.toThrow(/ca\.key are empty/);
  expect(fs.statSync(join(dir, 'ca.key')).size).toBe(0);
});
