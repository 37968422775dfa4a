/**
 * Measures the time until all pods of a Deployment are Running, and the time of a rolling update (25 % surge, 25 %
 * unavailable):
 *
 *   ./trimast bench deployment [ROUNDS] [REPLICAS] [NODES] [MASTERS]     default 1, 1000, 100 hollow nodes, 3 masters
 *   TRIMAST_BENCH_KUBECONFIG=FILE ./trimast bench deployment [ROUNDS] [REPLICAS]     the same load on another cluster
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Deployment } from '../src/api/generated/types/apps-v1.ts';
import { resources } from '../src/api/types.ts';
import type { HttpClient } from '../src/client/http-client.ts';
import { machineLoad } from './node/machine-load.ts';
import { deployments, namespace, plainDeployment, rolled } from './node/plain-deployment.ts';
import { PodWatch } from './node/pod-times.ts';
import { waitForNodes } from './node/ready-nodes.ts';
import { quantiles, save } from './node/results.ts';
import { threadTimes, type Watched } from './node/thread-times.ts';

const [rounds = 1, replicas = 1_000, nodes = 100, masters = 3] = process.argv.slice(2).map(Number);
const settledPollMs = 50;

interface Round {
  readonly boundMs: number;
  readonly runningMs: number;
  readonly rollMs: number;
}

async function settled(client: HttpClient, name: string): Promise<void> {
  const isSettled = async () => {
    const { metadata, status = {} } = await client.get<Deployment>(deployments, { namespace, name });
    const counts = [status.replicas, status.updatedReplicas, status.availableReplicas];
    return (status.observedGeneration ?? 0) >= metadata!.generation! && counts.every((count) => count === replicas);
  };
  while (!(await isSettled())) await new Promise((resolve) => setTimeout(resolve, settledPollMs));
}

async function measure(client: HttpClient, name: string, processes: readonly Watched[]): Promise<Round> {
  const watch = await PodWatch.start(client, namespace, `app=${name}`);
  let spent = threadTimes(processes);
  let startedMs = performance.now();
  await client.create(deployments, plainDeployment(name, replicas));
  await watch.until(() => watch.times.filter(({ runningMs }) => runningMs !== undefined).length === replicas);
  const last = (key: 'boundMs' | 'runningMs') => Math.max(...watch.times.map((times) => times[key]!)) - startedMs;
  const result = { boundMs: Math.round(last('boundMs')), runningMs: Math.round(last('runningMs')) };
  console.log(`until all run: ${spent()}`);
  await watch.stop();
  await settled(client, name);
  spent = threadTimes(processes);
  startedMs = performance.now();
  await client.patch(deployments, { namespace, name }, 'merge', rolled);
  await settled(client, name);
  const rollMs = Math.round(performance.now() - startedMs);
  console.log(`rolling update: ${spent()}`);
  return { ...result, rollMs };
}

/** Describes each member's CPU time since it started, and its resident memory. */
async function processorTimes(cluster: Cluster): Promise<string> {
  const { members } = await cluster.status();
  const pids = members.flatMap(({ pid }) => (pid === undefined ? [] : [String(pid)]));
  const { stdout } = await promisify(execFile)('ps', ['-o', 'pid=,cputimes=,rss=', '-p', pids.join(',')]);
  const lines = stdout.trim().split('\n');
  return lines
    .map((line) => line.trim().split(/\s+/))
    .map(([pid, seconds, kib]) => {
      const member = members.find((one) => String(one.pid) === pid);
      return `${member?.name}${member?.leader ? ' (leader)' : ''} ${seconds} s, ${Math.round(Number(kib) / 1_024)} MiB`;
    })
    .join('; ');
}

/** `members` are the cluster's processes that run on this machine. */
async function run(kubeconfig: string, members: readonly Watched[] = []): Promise<Round[]> {
  const processes = [...members, { name: 'this client', pid: process.pid }];
  const client = connect(kubeconfig);
  const results: Round[] = [];
  for (let round = 1; round <= rounds; round++) {
    const name = `bench-${Date.now().toString(36)}`;
    const load = machineLoad();
    const result = await measure(client, name, processes);
    results.push(result);
    const { boundMs, runningMs, rollMs } = result;
    console.log(`round ${round}: all bound ${boundMs} ms, all Running ${runningMs} ms, rolled ${rollMs} ms; ${load()}`);
    await client.delete(deployments, { namespace, name }, { propagationPolicy: 'Background' });
    await waitFor(
      'the pods to be gone',
      async () => (await client.list(resources.pods, { namespace, labelSelector: `app=${name}` })).items.length === 0,
      300_000,
    );
  }
  client.close();
  const median = (key: keyof Round) => quantiles(results.map((result) => result[key])).p50;
  console.log(
    `Deployment of ${replicas}, medians of ${rounds}: all bound ${median('boundMs')} ms, all Running ${median('runningMs')} ms, rolling update ${median('rollMs')} ms`,
  );
  return results;
}

const other = process.env.TRIMAST_BENCH_KUBECONFIG;
if (other) {
  await run(other);
} else {
  const cluster = new Cluster();
  try {
    await cluster.up('--masters', String(masters), '--workers', '0', '--hollow', String(nodes));
    const client = connect(cluster.kubeconfig);
    await waitForNodes(client, nodes);
    client.close();
    const { members } = await cluster.status();
    const running = members.flatMap(({ name, pid, leader }) =>
      pid === undefined ? [] : [{ name: leader ? `${name} (leader)` : name, pid }],
    );
    const results = await run(cluster.kubeconfig, running);
    console.log(await processorTimes(cluster));
    save('deployment', { replicas, nodes, masters, rounds: results });
  } finally {
    await cluster.destroy();
  }
}
