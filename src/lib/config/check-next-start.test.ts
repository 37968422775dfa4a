import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkNextStart } from './check-next-start.ts';

const folder = mkdtempSync(join(tmpdir(), 'trimast-next-start-'));
afterAll(() => rmSync(folder, { recursive: true }));

test('checkNextStart validates the file, but checks only its syntax if another version is installed', () => {
  const file = join(folder, 'master.json');
  writeFileSync(file, '{"mode":"new"}');
  const read = () => {
    throw new Error('mode is wrong');
  };
  expect(() => checkNextStart(file, read)).toThrow('mode is wrong');
  const upgraded = { version: '1.0', installed: '1.1' };
  checkNextStart(file, read, upgraded);
  writeFileSync(file, '{"mode":');
  expect(() => checkNextStart(file, read, upgraded)).toThrow(file);
});
