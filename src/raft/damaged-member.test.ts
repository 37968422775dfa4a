/** Checks that the reason of a storage failure reaches the server across both thread boundaries. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { storageErrorReason } from './log-storage.ts';
import { TestCluster } from './test-cluster.ts';

let cluster: TestCluster;
beforeEach(async () => {
  cluster = await TestCluster.create(1);
});
afterEach(() => cluster.close());

test('a member whose log is damaged does not start, and says why', async () => {
  const { node } = await cluster.start(1);
  for (const text of ['a', 'b', 'c']) await node.propose(Buffer.from(text));
  await cluster.stop(1);
  const log = join(cluster.dir, 'm1', 'log');
  const table = join(log, 'db', readdirSync(join(log, 'db')).find((name) => name.endsWith('.sst'))!);
  const bytes = readFileSync(table);
  bytes[20]! ^= 8;
  writeFileSync(table, bytes);
  const error = await cluster.start(1).catch((found: unknown) => found);
  expect(storageErrorReason(error)).toBe('corrupt');
  expect((error as Error).message).toContain(log);
});

test('a member whose disk is full fails with reason no-space', async (context) => {
  const disk = join(cluster.dir, 'm1');
  mkdirSync(disk);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=8m', 'tmpfs', disk], { stdio: 'ignore' });
  } catch {
    return context.skip('needs root to mount a small tmpfs');
  }
  try {
    const { node } = await cluster.start(1);
    const command = Buffer.alloc(1 << 20, 7);
    while (cluster.fatal.length === 0) await node.propose(command).catch(() => undefined);
    expect(cluster.fatal.map(storageErrorReason)).toEqual(['no-space']);
    await cluster.stop(1);
  } finally {
    execFileSync('umount', ['-l', disk]);
  }
});
