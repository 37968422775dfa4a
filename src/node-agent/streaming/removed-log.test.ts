import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { parseLogOptions } from './log-options.ts';
import { readRemovedLog } from './removed-log.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'removed-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const lines = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => `2026-01-02T03:04:05.1Z stdout F ${from + i}\n`).join('');

async function read(query: string): Promise<string> {
  const parts: Buffer[] = [];
  const options = parseLogOptions(new URLSearchParams(query), 0);
  for await (const part of readRemovedLog(folder, options, new AbortController().signal)) parts.push(part);
  return Buffer.concat(parts).toString();
}

test('prints the logs of all container runs, including compressed files, and honors tailLines and limitBytes', async () => {
  writeFileSync(join(folder, '10.log'), lines(30, 40));
  writeFileSync(join(folder, '2.log'), lines(20, 30));
  writeFileSync(join(folder, '2.log.20260102-000000002'), lines(10, 20));
  writeFileSync(join(folder, '2.log.20260102-000000001.gz'), gzipSync(lines(0, 10)));
  const all = Array.from({ length: 40 }, (_, i) => `${i}\n`);
  expect(await read('')).toBe(all.join(''));
  expect(await read('tailLines=13')).toBe(all.slice(-13).join(''));
  expect(await read('tailLines=0')).toBe('');
  expect(await read('limitBytes=5')).toBe('0\n1\n2');
});

test('fails if a compressed file is deleted before it is read', async () => {
  symlinkSync('deleted', join(folder, '2.log.20260102-000000001.gz'));
  writeFileSync(join(folder, '2.log'), lines(0, 10));
  await expect(read('')).rejects.toMatchObject({ code: 'ENOENT' });
});

test('tailLines prints the whole of a line whose parts are in different read blocks', async () => {
  const part = 'x'.repeat(16_000);
  const partials = `2026-01-02T03:04:05.1Z stdout P ${part}\n`.repeat(5);
  writeFileSync(join(folder, '0.log'), lines(0, 2) + partials + lines(2, 3));
  expect(await read('tailLines=1')).toHaveLength(5 * part.length + '2\n'.length);
});
