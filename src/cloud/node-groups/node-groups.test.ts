import { afterAll, expect, it } from 'vitest';
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { harness, ManualClock } from '../../controllers/testing/harness.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import { silentLogger } from '../../lib/logger.ts';
import { startScheduler } from '../../scheduler/scheduler.ts';
import type { NodeGroup } from '../provider.ts';
import { nodeGroupController } from './controller.ts';
import { planGrowth } from './plan.ts';
import { isEmpty } from './pods.ts';

const end = new AbortController();
afterAll(() => end.abort());

const room = { cpu: '4', memory: '16Gi', pods: '110' };
const pool: NodeGroup = {
  ...{ id: 'pool', minSize: 1, maxSize: 100, size: 0, providerIds: [], labels: {}, taints: [], allocatable: room },
};
const pod = (name: string, spec: Partial<PodSpec> = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'default', name, uid: name },
  spec: { containers: [{ name: 'c', resources: { requests: { cpu: '1' } } }], ...spec },
});
const waiting = (name: string, spec: Partial<PodSpec> = {}): Pod => ({
  ...pod(name, spec),
  status: { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
});
const node = (name: string, providerID: string): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, uid: name, labels: { 'kubernetes.io/hostname': name } },
  spec: { providerID },
  status: { allocatable: room, conditions: [{ type: 'Ready', status: 'True' }] },
});
const sizesFor = async (groups: NodeGroup[], pods: Pod[]) =>
  Object.fromEntries((await planGrowth(groups, { nodes: [], pods, namespaces: [], nowMs: 0 }, new Slices())).sizes);

it("grows a group until all pods fit under the scheduler's rules, up to its maximum size", async () => {
  const pods = Array.from({ length: 9 }, (_, i) => waiting(`p${i}`));
  expect(await sizesFor([pool], pods)).toEqual({ pool: 3 });
  expect(await sizesFor([{ ...pool, maxSize: 2 }], pods)).toEqual({ pool: 2 });
  // Machines that are still being created count as capacity.
  expect(await sizesFor([{ ...pool, size: 2 }], pods)).toEqual({ pool: 3 });
  expect(await sizesFor([{ ...pool, size: 3 }], pods)).toEqual({});
  const alone = { labelSelector: { matchLabels: { app: 'a' } }, topologyKey: 'kubernetes.io/hostname' };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [alone] } };
  const apart = pods.slice(0, 4).map((one) => ({ ...one, metadata: { ...one.metadata, labels: { app: 'a' } } }));
  expect(
    await sizesFor(
      [pool],
      apart.map((one) => ({ ...one, spec: { ...one.spec!, affinity } })),
    ),
  ).toEqual({ pool: 4 });
});

it('counts the capacity of nodes that have just joined, but not of nodes that have left their group', async () => {
  const group = { ...pool, size: 1, providerIds: ['c://0'] };
  const nowMs = Date.parse('2026-01-01T00:10:00Z');
  const sizesWith = async (key: string, groups = [group], createdAt = '2026-01-01T00:09:00Z') => {
    const one = node('n0', 'c://0');
    const joined = {
      ...one,
      metadata: { ...one.metadata, creationTimestamp: createdAt },
      spec: { ...one.spec, taints: [{ key, effect: 'NoSchedule' }] },
    };
    const plan = await planGrowth(
      groups,
      { nodes: [joined], pods: [waiting('p')], namespaces: [], nowMs },
      new Slices(),
    );
    return Object.fromEntries(plan.sizes);
  };
  expect(await sizesWith('node.kubernetes.io/not-ready')).toEqual({});
  expect(await sizesWith('node.kubernetes.io/not-ready', [group], '2025-12-31T00:00:00Z')).toEqual({ pool: 2 });
  expect(await sizesWith('ToBeDeletedByClusterAutoscaler')).toEqual({});
  expect(await sizesWith('ToBeDeletedByClusterAutoscaler', [{ ...group, size: 0, providerIds: [] }])).toEqual({
    pool: 1,
  });
});

it('chooses the group whose machines fit the pod, and no group for a pod that fits none', async () => {
  const disks = { ...pool, id: 'disks', labels: { disk: 'ssd' } };
  expect(await sizesFor([pool, disks], [waiting('p', { nodeSelector: { disk: 'ssd' } })])).toEqual({ disks: 1 });
  expect(await sizesFor([pool, disks], [waiting('p', { nodeSelector: { disk: 'tape' } })])).toEqual({});
});

it('a node with only DaemonSet pods and finished pods is empty', () => {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'd', uid: 'd' }];
  const daemon = { ...pod('d'), metadata: { name: 'd', ownerReferences } };
  const ended = { ...pod('e'), status: { phase: 'Succeeded' } };
  expect([isEmpty([daemon, ended]), isEmpty([daemon, pod('p')])]).toEqual([true, false]);
});

it('a finished pod keeps its node from being empty until the agent has confirmed its deletion or is silent', () => {
  const deleted = (deletionGracePeriodSeconds: number) => ({
    metadata: { name: 'e', deletionTimestamp: '2030-01-01T00:00:00Z', deletionGracePeriodSeconds },
    status: { phase: 'Succeeded' },
  });
  expect([isEmpty([deleted(30)]), isEmpty([deleted(0)])]).toEqual([false, true]);
  expect([isEmpty([deleted(30)], true), isEmpty([pod('p')], true)]).toEqual([true, false]);
});

it('adds machines for 200 pending pods in one step, and removes each machine only after its pods have ended', async () => {
  const clock = new ManualClock();
  const { client, context, stop } = harness(clock);
  const { signal } = end;
  let group = { ...pool, size: 1, providerIds: ['c://0'] };
  const grown: number[] = [];
  const onNode = (name: string) => client.all<Pod>(resources.pods).filter(({ spec }) => spec?.nodeName === name);
  const groups = {
    list: async () => [group],
    async grow(_: string, size: number) {
      grown.push(size);
      const ids = Array.from({ length: size - group.size }, (_, i) => `c://${group.size + i}`);
      group = { ...group, size, providerIds: [...group.providerIds, ...ids] };
      for (const id of ids) client.seed<Node>(resources.nodes, node(`n${id.slice(4)}`, id));
    },
    async remove(_: string, id: string) {
      const name = `n${id.slice(4)}`;
      expect(onNode(name)).toEqual([]);
      group = { ...group, size: group.size - 1, providerIds: group.providerIds.filter((one) => one !== id) };
      client.remove(resources.nodes, { name });
    },
  };
  client.seed<Node>(resources.nodes, node('n0', 'c://0'));
  void startScheduler(
    { client, term: 1, signal },
    { informers: new InformerSet({ client, signal, logger: silentLogger }) },
    silentLogger,
  );

  const pods = Array.from({ length: 200 }, (_, i) => pod(`p${i}`));
  await Promise.all(pods.map((one) => client.create(resources.pods, one)));
  const waits = () => client.all<Pod>(resources.pods).filter(({ spec }) => !spec?.nodeName);
  await client.until(() => waits().every(({ status }) => status?.conditions?.[0]?.reason === 'Unschedulable'));
  void nodeGroupController(context, groups).run();
  const pass = async (forMs: number) => {
    clock.advance(forMs);
    await client.idle(10);
  };
  while (grown.length === 0) await pass(1_000);
  await client.until(() => waits().length === 0);
  await pass(60_000);
  expect(grown).toEqual([50]);

  // One pod remains, so its node must remain too.
  const [last] = pods;
  for (const { metadata } of pods.slice(1))
    client.remove(resources.pods, { namespace: 'default', name: metadata!.name! });
  const lastNode = client.find<Pod>(resources.pods, { namespace: 'default', name: last!.metadata!.name! })!.spec!
    .nodeName;
  for (let minute = 0; minute < 9; minute++) await pass(60_000);
  expect(group.size).toBe(50);
  for (let i = 0; i < 20 && group.size > 1; i++) await pass(60_000);
  expect(client.all<Node>(resources.nodes).map(({ metadata }) => metadata!.name)).toEqual([lastNode]);
  stop();
});
