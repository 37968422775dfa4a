/**
 * Measures the masters' memory under pod churn: `./trimast bench pod-memory [PODS] [MINUTES] [HOLLOW-NODES] [MASTERS]`
 * (default 36000, 8, 50 and 3).
 *
 * Each pod runs for a few seconds and is deleted. Each master's memory is printed every 30 seconds. The run passes if
 * no pod had a problem and the largest master's mean anonymous memory in the last quarter of the run is at most 10 %
 * above that in the third quarter.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Pod } from '../src/api/generated/types/core-v1.ts';
import { resources } from '../src/api/types.ts';
import { Informer } from '../src/client/informer.ts';
import { silentLogger } from '../src/lib/logger.ts';
import { machineLoad } from './node/machine-load.ts';
import { churningPod, PodChurn } from './node/pod-churn.ts';
import { describeMemory, largest, type ProcessMemory, processMemory } from './node/process-memory.ts';
import { waitForNodes } from './node/ready-nodes.ts';
import { quantiles, save } from './node/results.ts';

const [pods = 36_000, minutes = 8, nodes = 50, masters = 3] = process.argv.slice(2).map(Number);
const flat = 1.1;
const tickMs = 50;
const sampleMs = 5_000;
const tellEvery = 6;
const lifeMs = () => 3_000 + Math.random() * 4_000;

const cluster = new Cluster();
try {
  await cluster.up('--masters', String(masters), '--workers', '0', '--hollow', String(nodes));
  const client = connect(cluster.kubeconfig);
  await waitForNodes(client, nodes);
  const abort = new AbortController();
  const churn = new PodChurn(client, lifeMs);
  const informer = new Informer<Pod>({ client, resource: resources.pods, namespace: 'default', logger: silentLogger });
  informer.addHandler({
    add: (pod) => churn.seen(pod),
    update: (pod) => churn.seen(pod),
    delete: (pod) => churn.removed(pod),
  });
  void informer.run(abort.signal);
  await informer.synced;

  const members = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
  const load = machineLoad();
  const samples: ProcessMemory[][] = [];
  const sampler = setInterval(() => {
    samples.push(members.map(({ pid }) => processMemory(pid!)));
    if (samples.length % tellEvery !== 0) return;
    const atS = (samples.length * sampleMs) / 1_000;
    console.log(`after ${atS} s ${describeMemory(...samples.at(-1)!)}; ${made} pods created, ${churn.alive} exist`);
  }, sampleMs);
  const startedMs = performance.now();
  let made = 0;
  while (made < pods) {
    const due = Math.min(pods, ((performance.now() - startedMs) * pods) / (minutes * 60_000));
    for (; made < due; made++) churn.create(churningPod(`come-and-go-${made}`, 'runs', {}));
    await sleep(tickMs);
  }
  clearInterval(sampler);
  const verdict = await churn.end();
  abort.abort();
  client.close();

  const highest = samples.map((sample) => largest(sample).anonymousMiB);
  const quarter = Math.floor(highest.length / 4);
  const mean = (from: number, to?: number) => {
    const part = highest.slice(from, to);
    return Math.round(part.reduce((sum, one) => sum + one, 0) / part.length);
  };
  const [before, last] = [mean(-2 * quarter, -quarter), mean(-quarter)];
  const max = largest(samples.flat());
  const met = last <= before * flat && verdict.problems.length === 0;
  console.log(
    `${verdict.created} pods came and went in ${Math.round((performance.now() - startedMs) / 1_000)} s; ${load()}`,
  );
  console.log(`to Running: p50 ${quantiles(verdict.startsMs).p50}, p99 ${quantiles(verdict.startsMs).p99} ms`);
  console.log(`largest master: ${describeMemory(max)}; anonymous in the third quarter ${before}, last quarter ${last}`);
  console.log(met ? 'met' : 'MISSED');
  save('pod memory', { pods, minutes, nodes, masters, machine: load(), max, quarters: [before, last], samples });
  process.exitCode = met ? 0 : 1;
} finally {
  await cluster.destroy();
}
