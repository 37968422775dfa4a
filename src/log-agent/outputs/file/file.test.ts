import { appendFileSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { sampleRecord, sampleRecords } from '../../testing/sample-records.ts';
import type { FileConfig } from './config.ts';
import { FileOutput } from './file-output.ts';

const { signal } = new AbortController();
let folder: string;
let output: FileOutput;

function open(config: Partial<FileConfig> = {}): FileOutput {
  output = new FileOutput({ type: 'file', path: join(folder, 'new/all.ndjson'), ...config });
  return output;
}

/** Returns the IDs of the events in a file. */
function idsIn(name: string): string[] {
  const lines = readFileSync(join(folder, 'new', name), 'utf8').split('\n');
  expect(lines.pop()).toBe('');
  return lines.map((line) => JSON.parse(line).log_record_uid);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-file-output-'));
});
afterEach(async () => {
  await output.close();
  rmSync(folder, { recursive: true });
});

test('appends batches in order, also after a restart, and truncates an incomplete line', async () => {
  const records = sampleRecords(4);
  await Promise.all([open().send(records.slice(0, 2), 'a', signal), output.send(records.slice(2, 3), 'b', signal)]);
  await output.close();
  appendFileSync(join(folder, 'new/all.ndjson'), `{"message":"${'x'.repeat(200_000)}`);
  await open().send(records.slice(3), 'c', signal);
  expect(idsIn('all.ndjson')).toEqual(records.map(({ id }) => id));
});

test('rotates at maxBytes and keeps maxFiles files', async () => {
  open({ maxBytes: 1, maxFiles: 3 });
  for (let index = 0; index < 5; index++) await output.send([sampleRecord(index)], String(index), signal);
  expect(readdirSync(join(folder, 'new')).sort()).toEqual(['all.ndjson', 'all.ndjson.1', 'all.ndjson.2']);
  expect(['all.ndjson.2', 'all.ndjson.1', 'all.ndjson'].flatMap(idsIn)).toEqual(
    [2, 3, 4].map((n) => sampleRecord(n).id),
  );
  await output.close();
  open({ maxBytes: 1, maxFiles: 1 });
  await output.send([sampleRecord(7)], 'x', signal);
  expect(idsIn('all.ndjson')).toEqual([sampleRecord(7).id]);
  await output.send([sampleRecord(8)], 'y', signal);
  expect(idsIn('all.ndjson')).toEqual([sampleRecord(8).id]);
});

test('refuses a symlink at the path with a temporary error, and leaves its target unchanged', async () => {
  writeFileSync(join(folder, 'secret'), 'secret\n');
  symlinkSync(join(folder, 'secret'), join(folder, 'link'));
  const sent = open({ path: join(folder, 'link') }).send(sampleRecords(1), 'a', signal);
  await expect(sent).rejects.toMatchObject({ isTemporary: true, message: expect.stringMatching(/link/) });
  expect(readFileSync(join(folder, 'secret'), 'utf8')).toBe('secret\n');
});
