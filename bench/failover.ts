/**
 * Measures how long clients wait when the leader is killed: `./trimast bench failover [KILLS] [WRITES-PER-SECOND]
 * [direct]` (default 50 and 200).
 *
 * An open-loop client creates ConfigMaps at that rate through the load balancer, or with `direct` on a follower. The
 * leader gets SIGKILL. The gap is the longest time between two acknowledgements around the kill. Every acknowledged
 * object must exist at the end. If etcd is configured (see etcd-peer.ts), its leader is also killed in each round, at
 * the same write rate.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { longestGapMs, tellGaps } from '../e2e/support/gaps.ts';
import { connect, SteadyWriter } from '../e2e/support/writer.ts';
import type { ConfigMap } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { EtcdPeer } from './etcd-peer.ts';
import { upperQuantile } from './measure/statistics.ts';

const kills = Number(process.argv[2] ?? 50);
const writesPerSecond = Number(process.argv[3] ?? 200);
const isDirect = process.argv[4] === 'direct';
const settleWrites = 200;
const settleTimeoutMs = 60_000;
const bar = { medianMs: 250, maxMs: 600 };

function summary(name: string, gaps: readonly number[]): { medianMs: number; maxMs: number } {
  const medianMs = Math.round(upperQuantile(gaps, 0.5));
  const maxMs = Math.round(upperQuantile(gaps, 1));
  console.log(
    `${name}: gap median ${medianMs} ms, max ${maxMs} ms over ${gaps.length} kills at ${writesPerSecond} writes/s`,
  );
  return { medianMs, maxMs };
}

/** Returns the path of a kubeconfig for the load balancer, or with `direct` for a follower. */
async function access(): Promise<string> {
  if (!isDirect) return cluster.kubeconfig;
  const { members } = await cluster.status();
  const { address, ports } = members.find(({ kind, leader }) => kind === 'master' && !leader)!;
  const file = join(cluster.dir, 'kubeconfig-direct');
  const text = readFileSync(cluster.kubeconfig, 'utf8');
  writeFileSync(file, text.replace(/server: .*/, `server: https://${address}:${ports.api}`));
  return file;
}

/** Counts the failures by message, ignoring object names. The most frequent comes first. */
function byReason(failures: readonly string[]): [reason: string, count: number][] {
  const counts = new Map<string, number>();
  for (const failure of failures) {
    const reason = failure.replace(/^[^:]+: /, '').replace(/failover-\d+-\d+/g, 'NAME');
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  return [...counts].sort(([, a], [, b]) => b - a);
}

const etcd = EtcdPeer.fromEnvironment();
const cluster = new Cluster();
try {
  await cluster.up('--workers', '0', '--hollow', '1');
  let writer = new SteadyWriter(await access(), 'default', 'failover-0', writesPerSecond);
  const acknowledged: string[] = [];
  const failures: string[] = [];
  const gaps: number[] = [];
  const etcdGaps: number[] = [];
  for (let kill = 1; kill <= kills; kill++) {
    const times = writer.history.acknowledgedAtMs;
    const writes = (count: number) => waitFor('writes', async () => times.length >= count, settleTimeoutMs);
    // Signal the process directly. Starting `trimast kill` would take CPU time from the election.
    const { pid } = await cluster.leader();
    await writes(times.length + settleWrites);
    const from = times.length - 1;
    process.kill(pid!, 'SIGKILL');
    await writes(from + settleWrites);
    gaps.push(longestGapMs(times.slice(from)));
    await cluster.up();
    const history = await writer.stop();
    tellGaps(history, join(cluster.dir, 'logs'));
    acknowledged.push(...history.acknowledged);
    failures.push(...history.failures);
    // The systems take turns, because on a small machine they would slow each other down.
    if (etcd) etcdGaps.push(await etcd.killLeader(writesPerSecond));
    console.log(
      `kill ${kill}: ${Math.round(gaps.at(-1)!)} ms${etcd ? `, etcd ${Math.round(etcdGaps.at(-1)!)} ms` : ''}`,
    );
    writer = new SteadyWriter(await access(), 'default', `failover-${kill}`, kill < kills ? writesPerSecond : 0);
  }
  await writer.stop();
  const client = connect(cluster.kubeconfig);
  const { items } = await client.list<ConfigMap>(resources.configMaps, { namespace: 'default' });
  client.close();
  const present = new Set(items.map((item) => item.metadata?.name));
  const lost = acknowledged.filter((name) => !present.has(name));
  const { medianMs, maxMs } = summary('Trimast', gaps);
  if (etcd) summary('etcd', etcdGaps);
  const met = medianMs <= bar.medianMs && maxMs <= bar.maxMs;
  console.log(`bar: median ${bar.medianMs} ms, max ${bar.maxMs} ms: ${met ? 'met' : 'MISSED'}`);
  console.log(
    `writes: ${acknowledged.length} acknowledged, ${lost.length} of them lost, ${failures.length} failed (each is tried once)`,
  );
  for (const [reason, count] of byReason(failures)) console.log(`  ${count}: ${reason}`);
  process.exitCode = lost.length === 0 ? 0 : 1;
} finally {
  await etcd?.stop();
  await cluster.destroy();
}
