/**
 * Whether a pod costs the masters more in a larger cluster: `./trimast bench scale [SMALL] [LARGE] [PODS-PER-NODE]`
 * (default 3000, 30000 and 30).
 *
 * Each size gets a new cluster of three masters and hollow nodes, and then all its Deployments at once. CPU time and
 * memory are the increase from the cluster without pods until all pods are available and their events are written.
 * Hollow nodes open no network stream, so its cost is not included.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, waitFor } from '../e2e/support/cluster.ts';
import { connect } from '../e2e/support/writer.ts';
import type { Deployment } from '../src/api/generated/types/apps-v1.ts';
import { machineLoad } from './node/machine-load.ts';
import { deployments, namespace, plainDeployment } from './node/plain-deployment.ts';
import { processMemory } from './node/process-memory.ts';
import { waitForNodes } from './node/ready-nodes.ts';
import { save } from './node/results.ts';
import { cpuTimeMs } from './node/thread-times.ts';

const [small = 3_000, large = 30_000, podsPerNode = 30] = process.argv.slice(2).map(Number);
if (![small, large, podsPerNode].every((value) => Number.isInteger(value) && value > 0))
  throw new Error('usage: trimast bench scale [SMALL] [LARGE] [PODS-PER-NODE], all positive integers');

const replicasEach = 500;
const allowedRatio = 1.5;
const pollMs = 1_000;
const timeoutMs = 30 * 60_000;
/** Agents hold events back for up to 15 s. */
const settleMs = 20_000;

interface Row {
  readonly process: string;
  readonly isMaster: boolean;
  readonly cpuMsPerPod: number;
  readonly anonymousKiBPerPod: number;
  readonly fileKiBPerPod: number;
  readonly anonymousMiB: number;
  readonly fileMiB: number;
}

const round = (value: number) => Math.round(value * 100) / 100;
const usageOf = (pid: number) => ({ cpuMs: cpuTimeMs(pid), ...processMemory(pid) });

async function createPods(cluster: Cluster, pods: number): Promise<void> {
  const client = connect(cluster.kubeconfig);
  const sizes = Array.from({ length: Math.ceil(pods / replicasEach) }, (_, index) =>
    Math.min(replicasEach, pods - index * replicasEach),
  );
  await Promise.all(
    sizes.map((replicas, index) => client.create(deployments, plainDeployment(`d-${index}`, replicas))),
  );
  const areAvailable = async () => {
    await sleep(pollMs);
    const { items } = await client.list<Deployment>(deployments, { namespace });
    return items.reduce((sum, { status }) => sum + (status?.availableReplicas ?? 0), 0) === pods;
  };
  await waitFor(`${pods} available pods`, areAvailable, timeoutMs).finally(() => client.close());
}

async function measure(pods: number): Promise<Row[]> {
  const nodes = Math.ceil(pods / podsPerNode);
  const cluster = new Cluster();
  try {
    await cluster.up('--masters', '3', '--workers', '0', '--hollow', String(nodes));
    const client = connect(cluster.kubeconfig);
    await waitForNodes(client, nodes).finally(() => client.close());
    await sleep(settleMs);
    const members = (await cluster.status()).members.filter(({ pid }) => pid !== undefined);
    const leader = (await cluster.leader()).name;
    const before = members.map(({ pid }) => usageOf(pid!));
    const load = machineLoad();
    const startedMs = performance.now();
    await createPods(cluster, pods);
    const seconds = Math.round((performance.now() - startedMs) / 1_000);
    await sleep(settleMs);
    const rows = members.map(({ name, kind, pid }, index): Row => {
      const [from, to] = [before[index]!, usageOf(pid!)];
      return {
        process: name === leader ? `${name} (leader)` : name,
        isMaster: kind === 'master',
        cpuMsPerPod: round((to.cpuMs - from.cpuMs) / pods),
        anonymousKiBPerPod: round(((to.anonymousMiB - from.anonymousMiB) * 1_024) / pods),
        fileKiBPerPod: round(((to.fileMiB - from.fileMiB) * 1_024) / pods),
        anonymousMiB: to.anonymousMiB,
        fileMiB: to.fileMiB,
      };
    });
    const lastLeader = (await cluster.leader()).name;
    console.log(`${pods} pods on ${nodes} nodes were available after ${seconds} s; ${load()}`);
    if (lastLeader !== leader) console.log(`leadership moved to ${lastLeader} meanwhile`);
    console.table(Object.fromEntries(rows.map(({ process: name, isMaster: _, ...row }) => [name, row])));
    return rows;
  } finally {
    await cluster.destroy();
  }
}

const results = { small: await measure(small), large: await measure(large) };
const ratios = (['cpuMsPerPod', 'anonymousKiBPerPod'] as const).map((field) => {
  const total = (rows: readonly Row[]) => rows.reduce((sum, row) => sum + (row.isMaster ? row[field] : 0), 0);
  const [from, to] = [total(results.small), total(results.large)];
  console.log(
    `${field}, all masters: ${round(from)} at ${small} pods, ${round(to)} at ${large}; ${round(to / from)} times`,
  );
  return to / from;
});
const isMet = ratios.every((ratio) => ratio <= allowedRatio);
console.log(`${isMet ? 'met' : 'MISSED'}: a pod may cost ${allowedRatio} times as much in the larger cluster`);
save('scale', { pods: [small, large], podsPerNode, ...results });
process.exitCode = isMet ? 0 : 1;
