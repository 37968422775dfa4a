import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { TestCluster } from './test-cluster.ts';

// These tests use real threads and disks on a possibly busy machine, and none of them measures time.
vi.setConfig({ testTimeout: 240_000 });

let cluster: TestCluster | undefined;
afterEach(async () => {
  await cluster?.close();
  expect(cluster?.fatal ?? []).toEqual([]);
  cluster = undefined;
});

const secret = 'correct horse battery staple';

test('forget erases an applied command from the files of every member, including one that was down', async () => {
  cluster = await TestCluster.create(3);
  await cluster.startAll();
  const { dir, members } = cluster;
  const filesWithText = (id: number) =>
    spawnSync('grep', ['-rlaF', secret, join(dir, `m${id}`)], { encoding: 'utf8' }).stdout;
  const leader = await cluster.leading();
  await leader.node.propose(Buffer.from(secret));
  for (const { machine } of members.values()) await machine.until((items) => items.length === 1);
  expect(filesWithText(1)).not.toBe('');
  for (const { machine } of members.values()) machine.items[0] = 'gone';
  const { appliedIndex } = await leader.node.status();

  const off = [...members].find(([, member]) => member !== leader)![0];
  await cluster.stop(off);
  await Promise.all([...members.values()].map(({ node }) => node.forget(appliedIndex)));
  for (const id of members.keys()) expect(filesWithText(id)).toBe('');
  await leader.node.propose(Buffer.from('later'));

  const { node, machine } = await cluster.start(off);
  await machine.until((items) => items.at(-1) === 'later');
  machine.items[0] = 'gone';
  await node.forget(appliedIndex);
  expect(filesWithText(off)).toBe('');

  // After a restart, the secret stays gone and the other commands are intact.
  for (const id of [1, 2, 3]) await cluster.stop(id);
  await cluster.startAll();
  for (const member of members.values()) {
    await member.node.readBarrier();
    expect(member.machine.items).toEqual(['gone', 'later']);
    await member.node.forget(appliedIndex);
    expect(member.machine.snapshots).toBe(0);
  }
});
