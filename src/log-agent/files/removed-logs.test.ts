import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { RemovedLogs } from './removed-logs.ts';

let root: string;
let directory: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'removed-logs-'));
  directory = join(root, '.removed', 'shop_web_uid_1');
  mkdirSync(join(directory, 'main'), { recursive: true });
  writeFileSync(join(directory, 'main', '0.log'), 'an unsent line\n');
});
afterEach(() => rmSync(root, { recursive: true }));

test('keeps and reports logs whose pod.json fails with an I/O error', async () => {
  mkdirSync(join(directory, 'pod.json'));
  const reported: string[] = [];
  expect(await new RemovedLogs(root).list((path) => reported.push(path))).toEqual([]);
  expect(existsSync(join(directory, 'main', '0.log'))).toBe(true);
  expect(reported).toEqual([directory]);
});

test('deletes and reports logs that have no pod.json', async () => {
  const reported: string[] = [];
  expect(await new RemovedLogs(root).list((path) => reported.push(path))).toEqual([]);
  expect(existsSync(directory)).toBe(false);
  expect(reported).toEqual([directory]);
});
