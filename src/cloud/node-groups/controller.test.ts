import { afterEach, expect, it } from 'vitest';
import type { Event, Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { registryResources } from '../../api/image-registry/types.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { orphansAnnotation } from '../../api/volume-binding/inventory.ts';
import { snapshotNodeLabel, snapshotResources } from '../../api/volume-snapshots/types.ts';
import { contextFor, type Harness, harness, ManualClock } from '../../controllers/testing/harness.ts';
import type { MachineFinder } from '../cloud.ts';
import type { NodeGroup } from '../provider.ts';
import { nodeGroupController } from './controller.ts';
import { GroupHistory } from './history.ts';

const room = { cpu: '4', memory: '16Gi', pods: '110' };
const groupOf = (id: string, more: Partial<NodeGroup> = {}): NodeGroup => ({
  ...{ id, minSize: 0, maxSize: 9, size: 0, providerIds: [], labels: {}, taints: [], allocatable: room },
  ...more,
});
const waiting = (cpu: string): Pod => ({
  ...{ apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'default', name: 'p' } },
  spec: { containers: [{ name: 'c', resources: { requests: { cpu } } }] },
  status: { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
});

let world: Harness;
afterEach(() => world.stop());

/** Starts the controller with a fake cloud in which every call succeeds unless `fails` throws. */
function start(groups: NodeGroup[], fails: (call: string) => void = () => undefined, find?: MachineFinder) {
  const clock = new ManualClock();
  world = harness(clock);
  const calls: string[] = [];
  const note = (call: string) => {
    calls.push(call);
    fails(call);
  };
  const cloud = {
    list: async () => groups,
    grow: async (id: string, size: number) => {
      note(`${id} grows to ${size}`);
      groups = groups.map((group) => (group.id === id ? { ...group, size } : group));
    },
    async remove(id: string, machine: string) {
      note(`${id} loses ${machine}`);
      const without = (group: NodeGroup) => group.providerIds.filter((one) => one !== machine);
      groups = groups.map((group) =>
        group.id === id ? { ...group, size: group.size - 1, providerIds: without(group) } : group,
      );
    },
  };
  void nodeGroupController(world.context, cloud, { find }).run();
  const histories = [new GroupHistory(), new GroupHistory(), new GroupHistory()];
  let term = 0;
  /** Passes leadership to the next of three masters. */
  const changeLeader = async () => {
    world.stop();
    world = { client: world.client, ...contextFor(world.client, clock) };
    void nodeGroupController(world.context, cloud, { find, history: histories[term++ % histories.length] }).run();
    await world.client.idle(30);
  };
  const pass = async (forMs: number, timesMore = 0) => {
    for (let time = 0; time <= timesMore; time++) {
      clock.advance(forMs);
      await world.client.idle(30);
    }
  };
  const events = () => world.client.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`);
  const passTerms = async (count: number) => {
    for (let left = count; left > 0; left--) {
      await changeLeader();
      await pass(30_000, 5);
    }
  };
  return { calls, pass, events, passTerms };
}

it('falls back to another group when one cannot grow, and records events for both', async () => {
  const { calls, pass, events } = start([groupOf('spot'), groupOf('sure')], (call) => {
    if (call.startsWith('spot')) throw new Error('no machines of this type left');
  });
  world.client.seed(resources.pods, waiting('1'));
  await pass(1_000, 5);
  expect(calls).toEqual(['spot grows to 1', 'sure grows to 1']);
  expect(events()).toEqual([
    'FailedToScaleUpGroup: Node group spot cannot be scaled up: no machines of this type left',
    'TriggeredScaleUp: The pod does not fit on any node, so node group sure grows to size 1',
  ]);
});

it("records one event with each group's reason for a pod that fits no group", async () => {
  const { calls, pass, events } = start([groupOf('small'), groupOf('full', { maxSize: 0 })]);
  world.client.seed(resources.pods, waiting('8'));
  await pass(10_000, 12);
  expect(calls).toEqual([]);
  expect(events()).toEqual([
    'NotTriggerScaleUp: No node group can add a machine that fits the pod. small: Insufficient cpu; full: Insufficient cpu',
  ]);
});

it('removes a machine that never joins, and grows another group for the pods', async () => {
  const { calls, pass } = start(
    [groupOf('lame', { size: 1, providerIds: ['c://1'] }), groupOf('sound')],
    undefined,
    async ({ name }) => ({ node: name, state: 'running', providerId: `own://${name}` }),
  );
  world.client.seed<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'master' } });
  world.client.seed(resources.pods, waiting('4'));
  await pass(30_000, 28);
  expect(calls).toEqual([]);
  await pass(30_000, 3);
  expect(calls.slice(0, 2)).toEqual(['sound grows to 1', 'lame loses c://1']);
});

it('keeps a machine whose Node has joined without a provider ID', async () => {
  const { calls, pass } = start(
    [groupOf('pool', { size: 1, providerIds: ['c://1'] })],
    undefined,
    async ({ name }) => ({ node: name, state: 'running', providerId: 'c://1' }),
  );
  world.client.seed<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n' } });
  await pass(30_000, 40);
  expect(calls).toEqual([]);
});

const nodeOf = (name: string, providerID: string): Node => ({
  ...{ apiVersion: 'v1', kind: 'Node', metadata: { name }, spec: { providerID } },
  status: { allocatable: room, conditions: [{ type: 'Ready', status: 'True' }] },
});

it("deletes the Node of a group's last, removed machine once its Ready condition is Unknown, even if no other node is ready", async () => {
  const { calls, pass } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  world.client.seed<Node>(resources.nodes, nodeOf('n', 'c://1'));
  await pass(30_000, 25);
  expect(calls).toEqual(['pool loses c://1']);
  expect(world.client.all(resources.nodes)).toHaveLength(1);
  world.client.change<Node>(resources.nodes, { name: 'n' }, ({ status }) => {
    status!.conditions![0]!.status = 'Unknown';
  });
  // This Node has the taint but does not belong to the group, so it must stay.
  const spec = { taints: [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }] };
  const status = { conditions: [{ type: 'Ready', status: 'Unknown' }] };
  world.client.seed<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: 'own' }, spec, status });
  await pass(30_000, 1);
  expect(world.client.all(resources.nodes).map(({ metadata }) => metadata!.name)).toEqual(['own']);
});

it('keeps a machine that runs a master, and removes an empty machine that does not', async () => {
  const { calls, pass } = start([groupOf('pool', { size: 2, minSize: 1, providerIds: ['c://1', 'c://2'] })]);
  for (const number of [1, 2]) {
    const node = nodeOf(`n${number}`, `c://${number}`);
    const addresses = [{ type: 'InternalIP', address: `192.0.2.${number}` }];
    world.client.seed<Node>(resources.nodes, { ...node, status: { ...node.status, addresses } });
  }
  world.client.seed<EndpointSlice>(resources.endpointSlices, {
    ...{ apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', addressType: 'IPv4' },
    metadata: { namespace: 'default', name: 'kubernetes' },
    endpoints: [{ addresses: ['192.0.2.1'] }],
  });
  await pass(30_000, 25);
  expect(calls).toEqual(['pool loses c://2']);
});

it('a machine that cannot be removed does not block the removal of others', async () => {
  const providerIds = ['c://1', 'c://2'];
  const { calls, pass, events } = start([groupOf('pool', { size: 2, providerIds })], (call) => {
    if (call.endsWith('c://1')) throw new Error('it is locked');
  });
  for (const id of providerIds) world.client.seed<Node>(resources.nodes, nodeOf(id.slice(4), id));
  await pass(30_000, 25);
  expect(calls.slice(0, 2)).toEqual(['pool loses c://1', 'pool loses c://2']);
  expect(events()).toContain('ScaleDownFailed: pool: it is locked');
});

function seedVolume(node: string): void {
  const matchExpressions = [{ key: 'topology.local.trimast.io/node', operator: 'In', values: [node] }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const volume = { metadata: { name: 'pv' }, spec: { nodeAffinity, claimRef: { namespace: 'shop', name: 'db' } } };
  world.client.seed(resources.persistentVolumes, volume);
}

it('machines without pods stay while they hold a volume, a snapshot or the last copy of an image layer', async () => {
  const providerIds = ['c://1', 'c://2', 'c://3', 'c://4'];
  const { calls, pass, events } = start([groupOf('pool', { size: 4, providerIds })]);
  for (const id of providerIds) world.client.seed<Node>(resources.nodes, nodeOf(id.slice(4), id));
  seedVolume('1');
  world.client.seed(snapshotResources.contents, { metadata: { name: 's', labels: { [snapshotNodeLabel]: '2' } } });
  const blob = { metadata: { namespace: 'shop', name: 'b' }, spec: { nodes: ['3', '4'] } };
  world.client.seed(registryResources.blobs, blob);
  await pass(30_000, 25);
  expect(calls).toEqual(['pool loses c://4']);
  expect(events().join()).toContain('it holds volume pv of claim shop/db');
  await world.client.delete(resources.persistentVolumes, { name: 'pv' });
  await pass(30_000, 25);
  expect(calls).toEqual(['pool loses c://4', 'pool loses c://1']);
});

it('a machine that holds a volume stays when its Node is deleted', async () => {
  const { calls, pass } = start(
    [groupOf('pool', { size: 2, providerIds: ['c://1', 'c://2'] })],
    undefined,
    async ({ name }) => ({ node: name, state: 'running', providerId: `c://${name}` }),
  );
  seedVolume('1');
  await pass(30_000, 40);
  expect(calls).toEqual(['pool loses c://2']);
});

it('a machine stays while it holds an orphaned volume that has no PersistentVolume', async () => {
  const providerIds = ['c://1', 'c://2'];
  const { calls, pass, events } = start([groupOf('pool', { size: 2, providerIds })]);
  for (const id of providerIds) world.client.seed<Node>(resources.nodes, nodeOf(id.slice(4), id));
  const orphans = JSON.stringify([{ handle: 'h', name: 'pv', capacityBytes: 1, volumeMode: 'Filesystem' }]);
  world.client.seed(resources.csiNodes, {
    metadata: { name: '1', annotations: { [orphansAnnotation]: orphans } },
    spec: { drivers: [] },
  });
  await pass(30_000, 25);
  expect(calls).toEqual(['pool loses c://2']);
  expect(events().join()).toContain('it holds orphaned volume pv');
});

it('removes an empty machine although the leader changes every three minutes', async () => {
  const { calls, passTerms } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  world.client.seed<Node>(resources.nodes, nodeOf('n', 'c://1'));
  await passTerms(3);
  expect(calls).toEqual([]);
  await passTerms(2);
  expect(calls).toEqual(['pool loses c://1']);
});

const running = (name: string, nodeName: string, cpu: string): Pod => ({
  ...{ apiVersion: 'v1', kind: 'Pod', status: { phase: 'Running' } },
  metadata: {
    ...{ namespace: 'default', name },
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: name, controller: true }],
  },
  spec: { nodeName, containers: [{ name: 'c', resources: { requests: { cpu } } }] },
});

it('a new leader does not count the idle time from before a node was last used', async () => {
  const { calls, pass, passTerms } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  world.client.seed<Node>(resources.nodes, nodeOf('n', 'c://1'));
  await passTerms(3);
  world.client.seed(resources.pods, running('p', 'n', '3'));
  await pass(30_000, 1);
  await world.client.delete(resources.pods, { namespace: 'default', name: 'p' }, { gracePeriodSeconds: 0 });
  await passTerms(3);
  expect(calls).toEqual([]);
  await passTerms(2);
  expect(calls).toEqual(['pool loses c://1']);
});

it('gives up a drain that makes no progress although the leader changes every three minutes', async () => {
  const { passTerms, events } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  const taints = [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }];
  world.client.seed<Node>(resources.nodes, { ...nodeOf('n', 'c://1'), spec: { providerID: 'c://1', taints } });
  world.client.seed<Node>(resources.nodes, nodeOf('other', 'own://1'));
  world.client.seed(resources.pods, running('p', 'n', '1'));
  world.client.evict = () => Promise.reject(new ApiError('TooManyRequests', 'the budget is used up'));
  const hasGivenUp = () => events().some((event) => event.includes('could not be evicted within 15 minutes'));
  await passTerms(4);
  expect(hasGivenUp()).toBe(false);
  await passTerms(4);
  expect(hasGivenUp()).toBe(true);
});

it('removes a machine that never joins although the leader changes every three minutes', async () => {
  const { calls, passTerms } = start(
    [groupOf('lame', { size: 1, providerIds: ['c://1'] })],
    undefined,
    async ({ name }) => ({ node: name, state: 'running', providerId: `own://${name}` }),
  );
  // This takes longer than the join timeout, because each master counts only the time in which it was the leader.
  await passTerms(12);
  expect(calls).toEqual([]);
  await passTerms(6);
  expect(calls).toEqual(['lame loses c://1']);
});

function seedLongUnderusedNode(): void {
  const node = nodeOf('n', 'c://1');
  const annotations = { 'trimast.io/underused-seconds': '600' };
  world.client.seed<Node>(resources.nodes, { ...node, metadata: { ...node.metadata, annotations } });
}
const isTainted = () => world.client.find<Node>(resources.nodes, { name: 'n' })?.spec?.taints?.length === 1;

it('a new leader observes a node for a minute before it acts on the saved idle time', async () => {
  const { pass } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  seedLongUnderusedNode();
  await pass(10_000, 4);
  expect(isTainted()).toBe(false);
  await pass(10_000, 4);
  expect(isTainted()).toBe(true);
});

it('a new leader does not count saved idle time from before the newest pod of a node', async () => {
  const { pass } = start([groupOf('pool', { size: 1, providerIds: ['c://1'] })]);
  seedLongUnderusedNode();
  world.client.seed<Node>(resources.nodes, nodeOf('other', 'own://1'));
  const pod = running('p', 'n', '1');
  const creationTimestamp = new Date(world.context.clock.nowMs()).toISOString();
  world.client.seed(resources.pods, { ...pod, metadata: { ...pod.metadata, creationTimestamp } });
  world.client.evict = () => Promise.reject(new ApiError('TooManyRequests', 'the budget is used up'));
  await pass(30_000, 17);
  expect(isTainted()).toBe(false);
  await pass(30_000, 5);
  expect(isTainted()).toBe(true);
});
