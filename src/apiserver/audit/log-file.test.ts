/** The audit log keeps its events when a sync fails or another program moves the file. */
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { syncPath } from '../../lib/fs/durable-file.ts';
import { silentLogger } from '../../lib/logger.ts';
import { AuditLogFile } from './log-file.ts';

vi.mock('../../lib/fs/durable-file.ts', { spy: true });

/** By default, the size limit is so small that each event fills a log file. */
function setUp(config = {}) {
  const directory = mkdtempSync(join(tmpdir(), 'trimast-audit-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'audit.log');
  const log = new AuditLogFile({ path, maxSizeMb: 0.001, ...config }, silentLogger);
  const write = (n: number) => {
    log.write({ n, text: 'x'.repeat(1_000) });
    return log.flush();
  };
  const logged = () => readdirSync(directory).map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8')).n);
  return { directory, path, log, write, logged };
}

test('a failing sync does not stop rotation or lose events', async () => {
  vi.mocked(syncPath).mockRejectedValue(new Error('EINVAL: invalid argument, fsync'));
  onTestFinished(() => void vi.mocked(syncPath).mockReset());
  const { log, write, logged } = setUp();
  await write(1);
  await write(2);
  await log.close();
  expect(logged().sort()).toEqual([1, 2]);
});

test('the log continues after another program has moved the file', async () => {
  const { directory, path, log, write, logged } = setUp();
  await write(1);
  renameSync(path, join(directory, 'moved'));
  await write(2);
  await log.close();
  expect(logged().sort()).toEqual([1, 2]);
});

test('rotation does not delete other files with similar names', async () => {
  const { directory, log, write, logged } = setUp({ maxBackups: 1 });
  for (const name of ['audit-1.log', 'audit-master-2.log']) writeFileSync(join(directory, name), '{"n":0}');
  await write(1);
  await write(2);
  await log.close();
  expect(logged().sort()).toEqual([0, 0, 1, 2]);
});

test('events go to a new file after another program has deleted the log', async () => {
  const { path, log, write, logged } = setUp({ maxSizeMb: 100 });
  await write(1);
  rmSync(path);
  await write(2);
  await log.close();
  expect(logged()).toEqual([2]);
});
