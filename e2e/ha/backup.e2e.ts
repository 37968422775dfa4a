/**
 * Tests manual and scheduled backups of a running cluster, to a directory and to S3, and restores into a new cluster
 * and in place.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { TestS3Server } from '../../src/backup/testing/s3-server.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { flipBit } from '../support/files.ts';

const cluster = new Cluster();
const s3 = new TestS3Server();
const outside = mkdtempSync(join(tmpdir(), 'trimast-e2e-backups-'));

const names = async (of: Cluster): Promise<string[]> =>
  (await of.kubectl('get configmaps -o name')).split('\n').filter((name) => name.includes('kept'));

async function create(...args: string[]): Promise<string> {
  const output = await cluster.must('backup', 'create', ...args);
  return /^Backup (\S+)$/m.exec(output)![1]!;
}

/** Returns the cluster's current revision, taken from a list response. */
async function revisionOf(of: Cluster): Promise<number> {
  const list = JSON.parse(await of.kubectl('get --raw /api/v1/namespaces/default/configmaps'));
  return Number(list.metadata.resourceVersion);
}

beforeAll(async () => {
  await s3.listen();
  await cluster.up('--workers', '0', '--backup-schedule', '5s', '--backup-keep', '2');
  await cluster.kubectl('create configmap kept-1');
});

afterAll(async () => {
  await cluster.destroy();
  await s3.close();
  rmSync(outside, { recursive: true, force: true });
});

test('a backup restores the ConfigMaps and Secrets into a new cluster, and "backup verify" detects a flipped bit', async () => {
  await cluster.kubectl('create configmap kept-2');
  await cluster.kubectl('create secret generic kept --from-literal=a=hush');
  const file = join(outside, await create('--to', outside));
  expect(await cluster.must('backup', 'verify', file)).toContain('is whole');
  const list = JSON.parse(await cluster.must('backup', 'list', '--to', outside, '-o', 'json'));
  expect(list.backups).toHaveLength(1);

  const restored = new Cluster();
  try {
    await restored.must('backup', 'restore', file, '--workers', '0', '--masters', '3');
    await restored.up();
    expect(await names(restored)).toEqual(['configmap/kept-1', 'configmap/kept-2']);
    // The new cluster has its own keys. The restore found the old cluster's key on this machine.
    expect(await restored.kubectl('get secret kept -o jsonpath={.data.a}')).toBe('aHVzaA==');
    // Revisions continue far beyond any that a client of the old cluster has seen, and the new cluster accepts writes.
    const before = await revisionOf(cluster);
    const after = await revisionOf(restored);
    expect(after).toBeGreaterThan(before + 1e8);
    await restored.kubectl('create configmap kept-3');
  } finally {
    await restored.destroy();
  }

  flipBit(file);
  const damaged = await cluster.trimast('backup', 'verify', file);
  expect([damaged.code, damaged.stderr]).toEqual([1, expect.stringContaining('chunk 0 fails its checksum')]);
});

test('a restore in place is refused while masters run or without --replace, and otherwise returns to the state of the backup', async () => {
  const file = join(outside, await create('--to', outside, '--compression', 'gzip'));
  await cluster.kubectl('create configmap kept-too-late');
  const refused = await cluster.trimast('backup', 'restore', file);
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('still run')]);
  await cluster.must('down');
  const full = await cluster.trimast('backup', 'restore', file);
  expect([full.code, full.stderr]).toEqual([1, expect.stringContaining('--replace')]);
  await cluster.must('backup', 'restore', file, '--replace');
  await cluster.up();
  expect(await names(cluster)).toEqual(['configmap/kept-1', 'configmap/kept-2']);
});

test('writes and verifies a backup in S3-compatible storage, and reports a wrong secret key', async () => {
  Object.assign(process.env, s3.environment);
  const name = await create('--to', 's3://bucket/some/where');
  expect([...s3.objects.keys()]).toEqual([`bucket/some/where/${name}`]);
  expect(await cluster.must('backup', 'verify', `s3://bucket/some/where/${name}`)).toContain('is whole');
  process.env.AWS_SECRET_ACCESS_KEY = 'wrong';
  const refused = await cluster.trimast('backup', 'create', '--to', 's3://bucket/some/where');
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('SignatureDoesNotMatch')]);
});

test('the leader takes scheduled backups and applies the retention limit, also after a failover', async () => {
  // Lists the backups taken after the restore in place, or, if `isSinceRestore` is false, before it. The restore raised
  // the revision above 1e9.
  const scheduled = async (isSinceRestore = true): Promise<string[]> => {
    const { backups } = JSON.parse(await cluster.must('backup', 'list', '-o', 'json')) as {
      backups: { name: string; revision: number }[];
    };
    return backups.filter(({ revision }) => revision > 1e9 === isSinceRestore).map(({ name }) => name);
  };
  const first = await waitFor('a first backup', async () => (await scheduled())[0], 60_000);
  await cluster.must('kill', 'leader');
  await waitFor(
    'newer ones, and the first to go',
    async () => {
      const all = await scheduled();
      return all.length === 2 && !all.includes(first) && all;
    },
    120_000,
  );
  // Stops the masters, so that no backup is pruned while it is read.
  await cluster.must('stop', 'all-masters');
  const left = await scheduled();
  expect(left.length).toBeGreaterThan(1);
  expect(await scheduled(false), 'the backups from before the restore stay').not.toEqual([]);
  for (const name of left) await cluster.must('backup', 'verify', join(cluster.dir, 'backups', name));
  await cluster.up();
});
