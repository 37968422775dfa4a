/**
 * Two of three masters restart with blank disks, and the third is permitted to continue alone. The cluster must recover
 * without operator action.
 */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { PodList } from '../../src/api/generated/types/core-v1.ts';
import { Cluster, waitFor } from '../support/cluster.ts';

const cluster = new Cluster();
const data = (master: string) => join(cluster.dir, 'data', master);
const saved = join(cluster.dir, 'old-disk');
const backMs = 120_000;

const deployment = `
apiVersion: apps/v1
kind: Deployment
metadata: { name: steady }
spec:
  replicas: 2
  selector: { matchLabels: { app: steady } }
  template:
    metadata: { labels: { app: steady } }
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{ name: main, image: trimast.local/busybox, command: [sleep, infinity] }]
`;

/** Returns the IDs and restart counts of the pods' containers. */
async function containers(): Promise<string[]> {
  const { items } = await cluster.json<PodList>('get pods');
  return items
    .flatMap(({ status }) => status?.containerStatuses ?? [])
    .map(({ containerID, restartCount }) => `${containerID} ${restartCount}`)
    .sort();
}

/** Returns the names of the objects of several common kinds, in all namespaces. */
async function names(): Promise<string> {
  const kinds = 'configmaps,secrets,deployments,replicasets,pods,services,nodes,serviceaccounts,clusterroles';
  return cluster.kubectl(`get ${kinds} --all-namespaces -o name`);
}

async function allVote(): Promise<boolean> {
  const { members } = JSON.parse(await cluster.must('member', 'list', '-o', 'json'));
  return members.length === 3 && members.every(({ role }: { role: string }) => role === 'leader' || role === 'voter');
}

beforeAll(async () => {
  await cluster.up('--workers', '1', '--recover-after', '3s');
  await cluster.kubectl('create configmap kept');
  await cluster.kubectl('apply -f -', deployment);
  await cluster.kubectl('rollout status deployment steady --timeout=60s');
});
afterAll(async () => {
  rmSync(saved, { recursive: true, force: true });
  await cluster.destroy();
});

test('after losing two of three disks, no object or container is lost and three masters vote again', async () => {
  const before = { names: await names(), containers: await containers() };
  expect(before.containers).toHaveLength(2);
  await cluster.must('kill', 'all-masters');
  cpSync(data('master-2'), saved, { recursive: true });
  for (const master of ['master-1', 'master-2']) rmSync(data(master), { recursive: true });
  await Promise.all(['master-1', 'master-2'].map((master) => cluster.must('start', master)));
  await cluster.must('start', 'master-3');

  await waitFor('three masters to vote', allVote, backMs);
  expect({ names: await names(), containers: await containers() }).toEqual(before);
  await cluster.kubectl('create configmap after');
  expect(await containers()).toEqual(before.containers);
});

test('a master with data from before the recovery refuses to start, and the cluster survives a second loss of two disks and a full restart', async () => {
  await cluster.must('kill', 'master-2');
  rmSync(data('master-2'), { recursive: true });
  cpSync(saved, data('master-2'), { recursive: true });
  const refused = await cluster.trimast('start', 'master-2');
  expect(refused.stderr).toContain('is from epoch 1, but the cluster has since been recovered or restored');

  await cluster.must('kill', 'all-masters');
  for (const master of ['master-2', 'master-3']) rmSync(data(master), { recursive: true });
  await cluster.up();
  await waitFor('three masters to vote', allVote, backMs);
  expect(await names()).toContain('configmap/after\n');
  await cluster.must('down', '--grace-period', '0');
  await cluster.up();
  expect(await names()).toContain('configmap/after\n');
});
