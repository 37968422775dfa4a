import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { ManualClock } from '../../lib/clock.ts';
import { timestamp } from '../shared/time.ts';
import { contextFor, type Harness, harness } from '../testing/harness.ts';
import { delayCache } from '../testing/late-cache.ts';
import { nodeOf, podOf } from '../testing/objects.ts';
import { podGcController } from './controller.ts';

let h: Harness;
let clock: ManualClock;
beforeEach(() => {
  clock = new ManualClock();
  h = harness(clock);
  void podGcController(h.context, { terminatedLimit: 2 }).run();
});
afterEach(() => h.stop());
const names = () => h.client.all(resources.pods).map(({ metadata }) => metadata?.name);

it('removes the pods of a lost node that is deleted, and no others', async () => {
  h.client.seed(resources.nodes, nodeOf('n1', 'Unknown'));
  h.client.seed(resources.nodes, nodeOf('n2'));
  h.client.seed(resources.pods, podOf({ name: 'a', node: 'n1', deleting: true }));
  h.client.seed(resources.pods, podOf({ name: 'b', node: 'n1' }));
  h.client.seed(resources.pods, podOf({ name: 'c', node: 'n2' }));
  h.client.seed(resources.pods, podOf({ name: 'd' }));
  await h.client.idle();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.until(() => names().length === 2);
  expect(names()).toEqual(['c', 'd']);
  const told = h.client.calls.filter(({ subresource }) => subresource === 'status').map(({ body }) => body);
  const conditions = [
    expect.objectContaining({ type: 'DisruptionTarget', reason: 'DeletionByPodGC', observedGeneration: 1 }),
  ];
  expect(told).toEqual(Array(2).fill(expect.objectContaining({ status: { phase: 'Failed', conditions } })));
});

const deletions = () => h.client.calls.filter(({ verb }) => verb === 'delete').map(({ body }) => body);

function seedDatabase(graceS = 30): void {
  const pod = podOf({ name: 'db-0', node: 'n1' });
  h.client.seed(resources.pods, { ...pod, spec: { ...pod.spec!, terminationGracePeriodSeconds: graceS } });
}

async function deleteLiveNode(readiness: 'True' | 'False', graceS?: number): Promise<void> {
  h.client.seed(resources.nodes, nodeOf('n1', readiness));
  seedDatabase(graceS);
  h.client.seed(resources.pods, podOf({ name: 'done', node: 'n1', phase: 'Succeeded' }));
  await h.client.idle();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.idle();
}

async function changeLeader(meanwhile?: () => void): Promise<void> {
  h.stop();
  meanwhile?.();
  h = { client: h.client, ...contextFor(h.client, clock) };
  void podGcController(h.context).run();
  await h.client.idle();
}

async function expectTerminatingFor(seconds: number): Promise<void> {
  clock.advance(seconds * 1000 - 1_000);
  await h.client.idle();
  expect(h.client.all<Pod>(resources.pods)).toMatchObject([
    { metadata: { name: 'db-0', deletionTimestamp: expect.any(String) }, status: { phase: 'Running' } },
  ]);
  clock.advance(1_000);
  await h.client.until(() => names().length === 0);
}

it.each(['True', 'False'] as const)('lets the agent of a deleted node with Ready=%s stop its pods', async (ready) => {
  await deleteLiveNode(ready);
  await expectTerminatingFor(70);
});

it('waits for the whole grace period of a pod on a deleted node', async () => {
  await deleteLiveNode('True', 300);
  await expectTerminatingFor(340);
});

it('waits a full grace period for a pod whose deletionTimestamp has passed, because the agent may have learned of the deletion late', async () => {
  clock.advance(600_000);
  h.client.seed(resources.nodes, nodeOf('n1'));
  h.client.seed(resources.pods, podOf({ name: 'db-0', node: 'n1', deleting: true }));
  await h.client.idle();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.idle();
  await expectTerminatingFor(70);
});

it('continues the wait for the agent of a deleted node under a new leader', async () => {
  await deleteLiveNode('True');
  await changeLeader(() => clock.advance(20_000));
  await expectTerminatingFor(50);
});

it("waits for the agent if no leader saw the deletion of the pod's Node", async () => {
  await changeLeader(seedDatabase);
  await expectTerminatingFor(70);
});

it('waits for the agent if an earlier leader set DisruptionTarget on the pod but did not delete it', async () => {
  await changeLeader(() => {
    seedDatabase();
    h.client.change<Pod>(resources.pods, { namespace: 'default', name: 'db-0' }, ({ status }) => {
      const lastTransitionTime = timestamp(clock.nowMs());
      status!.conditions = [
        { type: 'DisruptionTarget', status: 'True', reason: 'DeletionByPodGC', lastTransitionTime },
      ];
    });
    clock.advance(100_000);
  });
  // The fake client omits the grace period, which the API server adds to the deletion timestamp.
  h.client.change<Pod>(resources.pods, { namespace: 'default', name: 'db-0' }, ({ metadata }) => {
    metadata!.deletionTimestamp = timestamp(Date.parse(metadata!.deletionTimestamp!) + 30_000);
  });
  await h.client.idle();
  await expectTerminatingFor(70);
});

it('waits for the agent of a node that is deleted before its first report', async () => {
  h.client.seed(resources.nodes, { ...nodeOf('n1'), status: {} });
  seedDatabase();
  await h.client.idle();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.idle();
  await expectTerminatingFor(70);
});

it('does not treat a node as lost because an earlier node of that name was, even if the node cache is stale', async () => {
  h.client.seed(resources.nodes, nodeOf('n1', 'Unknown'));
  await h.client.idle();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.idle();
  await delayCache(h, resources.nodes);
  h.client.seed(resources.nodes, nodeOf('n1'));
  seedDatabase();
  h.client.remove(resources.nodes, { name: 'n1' });
  await h.client.idle();
  await expectTerminatingFor(70);
});

it('does not force-delete the pods of a deleted node that registers again', async () => {
  await deleteLiveNode('True');
  const before = deletions();
  h.client.seed(resources.nodes, nodeOf('n1'));
  await h.client.idle();
  clock.advance(600_000);
  await h.client.idle();
  expect([names(), deletions()]).toEqual([['db-0'], before]);
});

it('removes terminating pods from an out-of-service node, but not from a silent one', async () => {
  const taints = [{ key: 'node.kubernetes.io/out-of-service', value: 'nodeshutdown', effect: 'NoExecute' }];
  h.client.seed(resources.nodes, nodeOf('silent', 'Unknown'));
  h.client.seed(resources.nodes, { ...nodeOf('back'), spec: { taints } });
  h.client.seed(resources.nodes, nodeOf('off', 'Unknown'));
  for (const node of ['silent', 'back', 'off'])
    h.client.seed(resources.pods, podOf({ name: `deleted-${node}`, node, deleting: true }));
  h.client.seed(resources.pods, podOf({ name: 'wanted-off', node: 'off' }));
  await h.client.idle();
  expect(names()).toHaveLength(4);
  h.client.change<Node>(resources.nodes, { name: 'off' }, (node) => {
    node.spec = { taints };
  });
  await h.client.until(() => names().length === 3);
  await h.client.idle();
  expect(names()).toEqual(['deleted-silent', 'deleted-back', 'wanted-off']);
});

it('keeps a pod whose Node exists on the API server but is not cached yet', async () => {
  await h.client.idle();
  h.client.holdWatches(resources.nodes);
  h.client.seed(resources.nodes, nodeOf('new'));
  h.client.seed(resources.pods, podOf({ name: 'a', node: 'new' }));
  await h.client.idle();
  expect(names()).toEqual(['a']);
});

it('removes a deleted pod that never had a node', async () => {
  h.client.seed(resources.pods, podOf({ name: 'a', deleting: true }));
  await h.client.until(() => names().length === 0);
});

it('deletes the oldest terminated pods above the limit', async () => {
  h.client.seed(resources.nodes, nodeOf('n1'));
  for (let i = 0; i < 4; i++)
    h.client.seed(resources.pods, podOf({ name: `t${i}`, node: 'n1', phase: 'Succeeded', createdMs: i * 1000 }));
  h.client.seed(resources.pods, podOf({ name: 'running', node: 'n1' }));
  await h.client.idle();
  clock.advance(30_000);
  await h.client.until(() => names().length === 3);
  expect(names()).toEqual(['t2', 't3', 'running']);
});

const outOfService = [{ key: 'node.kubernetes.io/out-of-service', effect: 'NoExecute' }];

it('does not force-delete pods from a node that is back in service, even if the cache shows the taint', async () => {
  h.client.seed(resources.nodes, { ...nodeOf('n1', 'Unknown'), spec: { taints: outOfService } });
  await h.client.idle();
  h.client.holdWatches(resources.nodes);
  h.client.seed(resources.nodes, nodeOf('n1'));
  h.client.seed(resources.pods, podOf({ name: 'a', node: 'n1', deleting: true }));
  await h.client.idle();
  expect(names()).toEqual(['a']);
});

it.each([
  ['on a node that is out of service', 'n1'],
  ['without a node', ''],
])('sets the phase Failed on a terminating pod %s, for the controller that owns its finalizer', async (_, node) => {
  h.client.seed(resources.nodes, { ...nodeOf('n1', 'Unknown'), spec: { taints: outOfService } });
  const pod = podOf({ name: 'a', node, deleting: true });
  h.client.seed(resources.pods, { ...pod, metadata: { ...pod.metadata, finalizers: ['example.com/count'] } });
  await h.client.idle(40);
  expect(h.client.all<Pod>(resources.pods).map(({ status }) => status?.phase)).toEqual(['Failed']);
});

it('removes evicted pods before older pods that completed normally', async () => {
  h.client.seed(resources.nodes, nodeOf('n1'));
  for (const name of ['a', 'b']) h.client.seed(resources.pods, podOf({ name, node: 'n1', phase: 'Succeeded' }));
  const evicted = podOf({ name: 'evicted', node: 'n1', createdMs: 9_000 });
  h.client.seed(resources.pods, { ...evicted, status: { phase: 'Failed', reason: 'Evicted' } });
  await h.client.idle();
  clock.advance(30_000);
  await h.client.until(() => names().length === 2);
  expect(names()).toEqual(['a', 'b']);
});

function finishDatabase(): void {
  h.client.change<Pod>(resources.pods, { namespace: 'default', name: 'db-0' }, ({ status }) => {
    status!.phase = 'Succeeded';
  });
}

it("keeps a pod that finishes after its Node was deleted until the agent's time to stop it expires, also under a new leader", async () => {
  await deleteLiveNode('True');
  finishDatabase();
  await h.client.idle();
  await changeLeader(() => clock.advance(69_000));
  expect(names()).toEqual(['db-0']);
  const before = h.client.calls.length;
  clock.advance(1_000);
  await h.client.until(() => names().length === 0);
  // The pod keeps the phase that its agent reported.
  expect(h.client.calls.slice(before).filter(({ subresource }) => subresource === 'status')).toEqual([]);
});

it.each<['True' | 'Unknown', string[]]>([
  ['True', ['db-0']],
  ['Unknown', []],
])(
  'waits before removing a finished, terminating pod of a deleted Node only if the node was not lost (Ready=%s)',
  async (ready, expected) => {
    h.client.seed(resources.nodes, nodeOf('n1', ready));
    h.client.seed(resources.pods, podOf({ name: 'db-0', node: 'n1', phase: 'Succeeded', deleting: true }));
    await h.client.idle();
    h.client.remove(resources.nodes, { name: 'n1' });
    await h.client.idle(40);
    expect(names()).toEqual(expected);
    clock.advance(70_000);
    await h.client.until(() => names().length === 0);
  },
);
