import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { silentLogger } from '../../lib/logger.ts';
import { UnsyncedPulls } from './unsynced-pulls.ts';

let folder: string;
let file: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'unsynced-pulls-'));
  file = join(folder, 'unsynced-pulls.json');
});
afterEach(() => rmSync(folder, { recursive: true }));

const done = async () => undefined;
const never = () => new Promise<void>(() => undefined);

function startAgent(boot: string, syncs: () => Promise<void> = done) {
  const [sync, repair] = [vi.fn(syncs), vi.fn<(sinceMs: number) => Promise<void>>(done)];
  const clock = { nowMs: () => 1_000 };
  const pulls = new UnsyncedPulls({ file, sync, repair, readBoot: async () => boot, clock, logger: silentLogger });
  return { pulls, sync, repair };
}

test('the file exists before a pull starts, and a boot after the sync repairs nothing', async () => {
  await startAgent('first').pulls.run(async () => expect(existsSync(file)).toBe(true));
  await expect.poll(() => existsSync(file)).toBe(false);
  const { pulls, repair } = startAgent('second');
  await pulls.recover();
  expect(repair).not.toHaveBeenCalled();
});

test('a boot before the sync has ended repairs once, before the next pull', async () => {
  await startAgent('first', never).pulls.run(done);
  const { pulls, repair } = startAgent('second');
  await pulls.run(async () => expect(repair.mock.calls).toEqual([[1_000]]));
  await pulls.recover();
  expect(repair).toHaveBeenCalledOnce();
  await expect.poll(() => existsSync(file)).toBe(false);
});

test('the sync of one pull does not cover another that is still in progress', async () => {
  const first = startAgent('first');
  void first.pulls.run(never);
  await first.pulls.run(done);
  await first.pulls.run(done);
  // Syncs run in turn, so the first one has ended by now.
  await expect.poll(() => first.sync.mock.calls.length).toBe(2);
  const { pulls, repair } = startAgent('second');
  await pulls.recover();
  expect(repair).toHaveBeenCalledOnce();
});

test('a failed pull is synced too', async () => {
  const { pulls, sync } = startAgent('first');
  await expect(pulls.run(() => Promise.reject(new Error('not found')))).rejects.toThrow('not found');
  await expect.poll(() => existsSync(file)).toBe(false);
  expect(sync).toHaveBeenCalledOnce();
});

test('a restart of the agent alone only syncs', async () => {
  await startAgent('first', never).pulls.run(done);
  const { pulls, sync, repair } = startAgent('first');
  await pulls.recover();
  await expect.poll(() => existsSync(file)).toBe(false);
  expect([sync.mock.calls.length, repair.mock.calls.length]).toEqual([1, 0]);
});

test('a failed repair is tried again, and a damaged file makes it cover every layer', async () => {
  writeFileSync(file, '');
  const { pulls, repair } = startAgent('second');
  repair.mockRejectedValueOnce(new Error('containerd is not running'));
  await expect(pulls.recover()).rejects.toThrow('containerd is not running');
  await pulls.recover();
  expect(repair.mock.calls).toEqual([[0], [0]]);
  expect(existsSync(file)).toBe(false);
});
