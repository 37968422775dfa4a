/**
 * Tests stability under overload: many nodes and pods are created at once, and then all masters are killed and
 * restarted at once. `TRIMAST_OVERLOAD_NODES` and `TRIMAST_OVERLOAD_PODS` set the size.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { Deployment } from '../../src/api/generated/types/apps-v1.ts';
import type { Lease } from '../../src/api/generated/types/coordination-v1.ts';
import type { Node } from '../../src/api/generated/types/core-v1.ts';
import { resources } from '../../src/api/types.ts';
import type { HttpClient } from '../../src/client/http-client.ts';
import { Informer } from '../../src/client/informer.ts';
import { silentLogger } from '../../src/lib/logger.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { connect } from '../support/writer.ts';

const nodes = size('TRIMAST_OVERLOAD_NODES', 1_000);
const pods = size('TRIMAST_OVERLOAD_PODS', 30_000);
const podsPerDeployment = 500;
const timeout = 1_800_000;
/** The poll interval is long, because the lists are large. */
const pollMs = 2_000;
const namespace = 'default';
const masters = ['master-1', 'master-2', 'master-3'];

const cluster = new Cluster();
const ending = new AbortController();
let client: HttpClient;
let deployments: Informer<Deployment>;
const setbacks: string[] = [];

function size(variable: string, fallback: number): number {
  const value = Number(process.env[variable] ?? fallback);
  if (!Number.isInteger(value) || value < 1) throw new Error(`${variable} must be a positive whole number`);
  return value;
}

const readyOf = ({ status }: Deployment) => status?.readyReplicas ?? 0;
const readyPods = () => deployments.list().reduce((sum, deployment) => sum + readyOf(deployment), 0);
const isReady = ({ status }: Node) => status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';

function deploy(name: string, replicas: number): Promise<Deployment> {
  const labels = { app: name };
  const containers = [{ name: 'main', image: 'busybox', resources: { requests: { cpu: '10m', memory: '16Mi' } } }];
  return client.create<Deployment>(resources.deployments, {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } },
  });
}

/**
 * Waits until every node's Lease is renewed. Only a master that has the node's session and receives its heartbeats
 * renews it.
 */
async function awaitRenewedLeases(): Promise<void> {
  const sinceMs = Date.now();
  const areRenewed = async () => {
    await sleep(pollMs);
    const { items } = await client.list<Lease>(resources.leases, { namespace: 'kube-node-lease' });
    return items.filter(({ spec }) => Date.parse(spec?.renewTime ?? '') > sinceMs).length === nodes;
  };
  await waitFor('every Lease to be renewed', areRenewed, timeout);
}

beforeAll(async () => {
  await cluster.up('--masters', '3', '--workers', '0', '--hollow', String(nodes));
  client = connect(cluster.kubeconfig);
  deployments = new Informer<Deployment>({ client, resource: resources.deployments, namespace, logger: silentLogger });
  const most = new Map<string, number>();
  const note = (deployment: Deployment) => {
    const name = deployment.metadata!.name!;
    const before = most.get(name) ?? 0;
    if (readyOf(deployment) < before) setbacks.push(`${name} fell from ${before} to ${readyOf(deployment)} ready pods`);
    most.set(name, readyOf(deployment));
  };
  deployments.addHandler({ add: note, update: note });
  void deployments.run(ending.signal);
  await deployments.synced;
}, timeout);

afterEach(async () => {
  // Reads the logs, because a reconnecting watch could miss a brief NotReady status.
  const verdicts = masters.flatMap(
    (name) =>
      readFileSync(join(cluster.dir, 'logs', `${name}.log`), 'utf8').match(
        /.*(node marked NotReady|node status restored).*/g,
      ) ?? [],
  );
  expect.soft(verdicts).toEqual([]);
  expect.soft(setbacks).toEqual([]);
  expect((await client.list<Node>(resources.nodes)).items.filter(isReady)).toHaveLength(nodes);
}, timeout);

afterAll(async () => {
  ending.abort();
  client?.close();
  await cluster.destroy();
}, timeout);

test(`${pods} pods that are created at once on ${nodes} nodes become ready and stay ready`, { timeout }, async () => {
  await Promise.all(
    Array.from({ length: Math.ceil(pods / podsPerDeployment) }, (_, index) =>
      deploy(`load-${index}`, Math.min(podsPerDeployment, pods - index * podsPerDeployment)),
    ),
  );
  await waitFor('all pods to be ready', async () => readyPods() === pods, timeout);
  await awaitRenewedLeases();
});

test('nodes and pods stay ready when all masters restart at once', { timeout }, async () => {
  const running = (await cluster.members()).filter(({ kind }) => kind === 'master');
  for (const { pid } of running) process.kill(pid!, 'SIGKILL');
  const areDown = async () =>
    (await cluster.members()).every(({ kind, state }) => kind !== 'master' || state !== 'running');
  await waitFor('the masters to end', areDown);
  await cluster.up();
  // Waits twice, because the second renewal comes more than a grace period after the new leader began to monitor the
  // nodes.
  await awaitRenewedLeases();
  await awaitRenewedLeases();
  await deploy('afterwards', 10);
  await waitFor('new pods to be ready beside the old ones', async () => readyPods() === pods + 10, timeout);
});
