/** Tests recovery after two of three masters and their disks are permanently lost. */

import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { discardContent } from '../../src/server/repair/data-folder.ts';
import { Cluster } from '../support/cluster.ts';

const cluster = new Cluster();
const data = (master: string) => join(cluster.dir, 'data', master);
const saved = join(cluster.dir, 'old-disk');

/** Returns the cluster's current revision, taken from a list response. */
async function revisionOf(of: Cluster): Promise<number> {
  const list = JSON.parse(await of.kubectl('get --raw /api/v1/namespaces/default/configmaps'));
  return Number(list.metadata.resourceVersion);
}

beforeAll(async () => {
  await cluster.up('--workers', '0');
  await cluster.kubectl('create configmap kept');
});

afterAll(async () => {
  rmSync(saved, { recursive: true, force: true });
  await cluster.destroy();
});

test('recovery is refused while a quorum is running or could be started', async () => {
  const living = await cluster.trimast('recover', '--yes');
  expect([living.code, living.stderr]).toEqual([1, expect.stringContaining('is the leader and has a quorum')]);
  await cluster.must('kill', 'all-masters');
  const disks = await cluster.trimast('recover', '--yes');
  expect([disks.code, disks.stderr]).toEqual([1, expect.stringContaining('start them with "trimast up"')]);
  await cluster.up();
});

test('recovery from the last disk offers a dry run, requires --yes, keeps the data and advances the revision', async () => {
  const before = await revisionOf(cluster);
  await cluster.must('kill', 'master-2');
  await cluster.must('kill', 'master-3');
  cpSync(data('master-2'), saved, { recursive: true });
  rmSync(data('master-2'), { recursive: true });
  rmSync(data('master-3'), { recursive: true });

  const dry = await cluster.must('recover', '--dry-run');
  expect(dry).toContain('master-1 is the most advanced');
  expect(dry).toContain('are lost');
  const unasked = await cluster.trimast('recover');
  expect([unasked.code, unasked.stderr]).toEqual([2, expect.stringContaining('--yes')]);

  await cluster.must('recover', '--yes');
  expect(await cluster.kubectl('get configmap kept -o name')).toBe('configmap/kept\n');
  const after = await revisionOf(cluster);
  expect(after).toBeGreaterThan(before + 1e8);
  await cluster.kubectl('create configmap after');
  const masters = (await cluster.status()).members.filter((member) => member.kind === 'master');
  expect(masters.map((master) => master.state)).toEqual(['running', 'running', 'running']);
});

test('a master with a disk from before the recovery refuses to start, and rejoins once its data is removed', async () => {
  await cluster.must('kill', 'master-2');
  rmSync(data('master-2'), { recursive: true });
  cpSync(saved, data('master-2'), { recursive: true });
  const refused = await cluster.trimast('start', 'master-2');
  expect(refused.code).toBe(1);
  expect(refused.stderr).toContain(
    'is from epoch 1, but the cluster has since been recovered or restored and is in epoch 2',
  );
  // Follows the error's advice and removes the directory. The master is then rebuilt from its peers.
  rmSync(data('master-2'), { recursive: true });
  await cluster.up();
  expect(await cluster.kubectl('get configmap after -o name')).toBe('configmap/after\n');
});

test('a snapshot of a newer format is refused and left in place', async () => {
  await cluster.must('kill', 'all-masters');
  const file = join(data('master-1'), readdirSync(data('master-1')).find((name) => /^snapshot-\d+-\d+$/.test(name))!);
  const original = readFileSync(file);
  const newer = Buffer.from(original);
  // The first chunk follows the file header and its own header, and holds one block of the store.
  const block = newer.subarray(32, 32 + newer.readUInt32LE(24));
  block[15] = 99;
  block.writeUInt32BE(crc32(block.subarray(8)), 4);
  newer.writeUInt32LE(crc32(block), 28);
  writeFileSync(file, newer);
  const refused = await cluster.trimast('start', 'master-1');
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('has format 99')]);
  expect(readFileSync(file).equals(newer)).toBe(true);
  writeFileSync(file, original);
});

test('data that all masters have set aside is found and recovered', async () => {
  for (const id of [1, 2, 3]) discardContent(data(`master-${id}`), new Date());
  expect(await cluster.must('recover', '--yes')).toMatch(/corrupt-\w+, which was set aside/);
  expect(await cluster.kubectl('get configmap after -o name')).toBe('configmap/after\n');
});
