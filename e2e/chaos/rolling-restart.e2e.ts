/** Restarts all masters in turn under load. No call may fail for a client that uses the normal retry policy. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ConfigMap } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { longestGapMs, tellGaps } from '../support/gaps.ts';
import { connect } from '../support/writer.ts';
import { RetryingWriter } from './support/retrying-writer.ts';

const cluster = new Cluster();
const settleWrites = 50;

beforeAll(() => cluster.up('--workers', '0', '--hollow', '1'));
afterAll(() => cluster.destroy());

test('"trimast restart all-masters" under load fails no client call and loses no acknowledged write', async () => {
  const before = (await cluster.status()).members.filter((member) => member.kind === 'master');
  const writer = new RetryingWriter(cluster.kubeconfig, 'default', 'rolling', 60);
  const client = connect(cluster.kubeconfig);
  try {
    const { acknowledged, acknowledgedAtMs } = writer.history;
    await waitFor('the first writes', async () => acknowledged.length > settleWrites);
    const output = await cluster.must('restart', 'all-masters');
    const last = output.trim().split('\n').at(-1)!;
    expect(last.split(' ')[0], 'the leader is the last').toBe(before.find((member) => member.leader)!.name);
    const mark = acknowledged.length;
    await waitFor('writes after the restart', async () => acknowledged.length > mark + settleWrites);
    const history = await writer.stop();
    console.log(
      `rolling restart: ${history.acknowledged.length} writes, ${history.retries} retries, longest gap ${Math.round(longestGapMs(acknowledgedAtMs))} ms`,
    );
    tellGaps(history, join(cluster.dir, 'logs'));
    expect(history.failures).toEqual([]);
    const { items } = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
    const present = new Set(items.map((item) => item.metadata?.name));
    expect(history.acknowledged.filter((name) => !present.has(name))).toEqual([]);
    const after = (await cluster.status()).members.filter((member) => member.kind === 'master');
    for (const [index, master] of after.entries()) expect(master.pid).not.toBe(before[index]!.pid);
  } finally {
    await writer.stop();
    client.close();
  }
});
