import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import type { LoggedPod } from '../pod-choice.ts';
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

test('syncs pod.json before it moves the logs, because logs with an empty pod.json are deleted', async () => {
  const live = join(root, 'shop_db_uid');
  mkdirSync(live);
  await using handle = await open(root);
  const isLiveAtSyncs: boolean[] = [];
  const sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockImplementation(async () => {
    isLiveAtSyncs.push(existsSync(join(live, 'pod.json')));
  });
  onTestFinished(() => sync.mockRestore());
  await new RemovedLogs(root).take(live, { name: 'db' } as LoggedPod, 1);
  expect(isLiveAtSyncs).toEqual([true]);
});
