/**
 * Benchmarks a whole cluster on simulated nodes. It fills the cluster with Deployments, and measures how long that
 * takes, the CPU and memory use, and a few request latencies.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../e2e/support/cluster.ts';
import type { Deployment } from '../../../src/api/generated/types/apps-v1.ts';
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import type { ClusterAccess } from '../../../src/client/kubeconfig.ts';
import { deployments, namespace, plainDeployment } from '../../node/plain-deployment.ts';
import { quantiles } from '../../node/results.ts';
import { cpuTimeMs } from '../../node/thread-times.ts';
import { less, more, type Note } from '../figures.ts';
import type { RunningCluster } from '../systems/types.ts';
import { elapsedMs, inParallel } from './in-parallel.ts';
import { memoryMiB, noteMemory } from './memory.ts';

const replicasEach = 500;
/** Trimast delays writing events by up to 15 s. */
const settleMs = 16_000;
/** Long enough for every node to renew its Lease. */
const idleMs = 20_000;
const progressMs = 30_000;

export const peakMemory = less('Anonymous memory, peak', 'MiB');
export const idleCpu = less('Idle CPU of the busiest master', '% of a core');

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
const cpuMs = (pids: readonly number[]) => sum(pids.map(cpuTimeMs));

/** Runs the load. If the pods are not all available within `limitMs`, it records only partial results. */
export async function loadCluster(cluster: RunningCluster, pods: number, limitMs: number, note: Note): Promise<void> {
  const { controlPlane, masters, simulator } = cluster;
  const client = new HttpClient(cluster.access, { timeoutMs: limitMs });
  const anonymousMiB = () => Math.max(...memoryMiB(masters, 'anonymousMiB'));
  let peakMiB = 0;
  const sampler = setInterval(() => {
    peakMiB = Math.max(peakMiB, anonymousMiB());
  }, 1_000);
  try {
    await deploy(client, 'warm-up', replicasEach, limitMs);
    await sleep(settleMs / 2);
    const heapBefore = await cluster.liveHeapBytes?.();
    const cpuBefore = { controlPlane: cpuMs(controlPlane), simulator: cpuMs([simulator!]) };
    const { available, seconds } = await deploy(client, 'load', pods, limitMs);
    if (available < pods) {
      // The CPU time per pod is not reported: Deployment status lags under this load, so the partial pod count would be
      // too low.
      note(less('Stopped unfinished at the time limit', 's'), limitMs / 1_000);
      note(more('Available by then', 'pods'), available);
      note(peakMemory, peakMiB);
      return;
    }
    note(less('Until all are available', 's'), seconds);
    await sleep(settleMs);
    note(less('CPU per pod, control plane', 'ms'), (cpuMs(controlPlane) - cpuBefore.controlPlane) / pods);
    note(less('CPU per pod, simulated nodes', 'ms'), (cpuMs([simulator!]) - cpuBefore.simulator) / pods);
    const idleBefore = masters.map(cpuMs);
    await sleep(idleMs);
    note(idleCpu, (100 * Math.max(...masters.map((pids, index) => cpuMs(pids) - idleBefore[index]!))) / idleMs);
    note(peakMemory, peakMiB);
    noteMemory(masters, 'when idle', note);
    note(less('Pod get, p99', 'ms'), await getP99Ms(client));
    if (heapBefore !== undefined) {
      const bytes = (await cluster.liveHeapBytes!()) - heapBefore;
      note(less('Live heap per pod and master', 'KiB'), bytes / masters.length / pods / 1_024);
    }
    clearInterval(sampler);
    if (cluster.killLeader)
      note(less('First binding after a leader kill', 'ms'), await bindMs(await cluster.killLeader()));
  } finally {
    clearInterval(sampler);
    client.close();
  }
}

async function deploy(client: HttpClient, group: string, pods: number, limitMs: number) {
  const startMs = performance.now();
  await inParallel(Math.ceil(pods / replicasEach), 16, (index) => {
    const deployment = plainDeployment(`${group}-${index}`, Math.min(replicasEach, pods - index * replicasEach));
    return client.create(deployments, { ...deployment, metadata: { ...deployment.metadata, labels: { group } } });
  });
  for (let toldMs = startMs; ; ) {
    // The polling interval is half a percent of the elapsed time, and at least 200 ms, so that polling adds little
    // load.
    await sleep(Math.max(200, (performance.now() - startMs) / 200));
    const selection = { namespace, labelSelector: `group=${group}` };
    const { items } = await waitFor('the Deployments', () => client.list<Deployment>(deployments, selection), limitMs);
    const available = sum(items.map(({ status }) => status?.availableReplicas ?? 0));
    const nowMs = performance.now();
    if (available === pods || nowMs - startMs > limitMs) return { available, seconds: (nowMs - startMs) / 1_000 };
    if (nowMs - toldMs < progressMs) continue;
    toldMs = nowMs;
    console.log(`    ${available} of ${pods} pods are available after ${Math.round((nowMs - startMs) / 1_000)} s`);
  }
}

async function getP99Ms(client: HttpClient): Promise<number> {
  const { items } = await client.list<Pod>(resources.pods, { namespace, limit: 500 });
  const delaysMs: number[] = [];
  await inParallel(items.length, 1, async (index) => {
    const key = { namespace, name: items[index]!.metadata!.name! };
    delaysMs.push(await elapsedMs(() => client.get(resources.pods, key)));
  });
  return quantiles(delaysMs).p99;
}

async function bindMs(access: ClusterAccess): Promise<number> {
  const client = new HttpClient(access);
  const pod = { apiVersion: 'v1', kind: 'Pod', spec: plainDeployment('', 0).spec!.template.spec! };
  const bind = async () => {
    const create = () =>
      client.create<Pod>(resources.pods, { ...pod, metadata: { namespace, generateName: 'first-' } });
    const { name, resourceVersion } = (await waitFor('a write', create)).metadata!;
    const selection = { namespace, fieldSelector: `metadata.name=${name}`, resourceVersion };
    for await (const event of client.watch<Pod>(resources.pods, selection))
      if (event.type === 'MODIFIED' && event.object.spec?.nodeName) return;
    throw new Error(`the watch of pod ${name} closed before the pod was bound`);
  };
  return elapsedMs(bind).finally(() => client.close());
}
