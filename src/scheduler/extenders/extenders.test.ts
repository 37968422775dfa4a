/** Tests configured extenders, called over HTTP by a complete scheduler. */
import { afterEach, expect, test, vi } from 'vitest';
import type { Node, Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { silentLogger } from '../../lib/logger.ts';
import { writeYaml } from '../../lib/yaml/index.ts';
import { readConfiguration } from '../configuration/read.ts';
import { startScheduler } from '../scheduler.ts';
import { MockExtender } from '../testing/mock-extender.ts';
import type { ExtenderConfiguration } from './configuration.ts';

const patience = { timeout: 60_000, interval: 10 };
const cleanups: (() => void)[] = [];
afterEach(() => {
  for (const cleanup of cleanups.splice(0)) cleanup();
});

const read = (...extenders: readonly ExtenderConfiguration[]) => {
  const whole = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', extenders };
  return readConfiguration(writeYaml(whole), 'scheduler.yaml', (message) => {
    throw new Error(message);
  });
};

async function extender(answers: MockExtender['answers']): Promise<MockExtender> {
  const mock = await new MockExtender(answers).start();
  cleanups.push(() => mock.stop());
  return mock;
}

async function cluster(extenders: readonly ExtenderConfiguration[], ...nodes: string[]): Promise<FakeApiClient> {
  const client = new FakeApiClient();
  for (const name of nodes) {
    const status = { allocatable: { cpu: '2', memory: '4Gi', pods: '110', 'example.com/gpu': '4' } };
    const joining: Node = { apiVersion: 'v1', kind: 'Node', metadata: { name }, status };
    await client.update(resources.nodes, { ...(await client.create(resources.nodes, joining)), status }, 'status');
  }
  const controller = new AbortController();
  cleanups.push(() => controller.abort());
  const { signal } = controller;
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  void startScheduler({ client, term: 1, signal }, { informers, profiles: read(...extenders) }, silentLogger);
  return client;
}

const pod = (name: string, requests: Record<string, string> = {}, spec: Partial<PodSpec> = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'default', name },
  spec: { containers: [{ name: 'c', image: 'i', resources: { requests } }], ...spec },
});
const get = (client: FakeApiClient, name: string) => client.get<Pod>(resources.pods, { namespace: 'default', name });
const nodeOf = async (client: FakeApiClient, name: string) => (await get(client, name)).spec?.nodeName;
const conditionOf = async (client: FakeApiClient, name: string) => (await get(client, name)).status?.conditions?.[0];

test('a nodeCacheCapable extender gets only node names, its filter and scores apply, and the next extender sees only the remaining nodes', async () => {
  const first = await extender({
    filter: ({ NodeNames }) => ({ NodeNames: NodeNames.filter((name: string) => name !== 'a') }),
    prioritize: ({ NodeNames }) => NodeNames.map((Host: string) => ({ Host, Score: Host === 'c' ? 10 : 0 })),
  });
  // This extender responds with lowercase field names, like one not written in Go.
  const second = await extender({
    filter: ({ Nodes }) => ({ nodes: { items: Nodes.items }, failedNodes: {}, error: '' }),
  });
  const client = await cluster(
    [
      {
        urlPrefix: first.urlPrefix,
        filterVerb: 'filter',
        prioritizeVerb: 'prioritize',
        weight: 5,
        nodeCacheCapable: true,
      },
      { urlPrefix: second.urlPrefix, filterVerb: 'filter' },
    ],
    'a',
    'b',
    'c',
    'd',
  );
  for (const name of ['one', 'two', 'three']) await client.create(resources.pods, pod(name, { cpu: '100m' }));
  for (const name of ['one', 'two', 'three']) await expect.poll(() => nodeOf(client, name), patience).toBe('c');
  expect(first.of('filter')[0]).toMatchObject({ Pod: { metadata: { name: 'one' } }, Nodes: null });
  expect(first.of('filter')[0].NodeNames.toSorted()).toEqual(['a', 'b', 'c', 'd']);
  const left = second.of('filter')[0].Nodes.items.map((node: Node) => node.metadata!.name);
  expect(left.toSorted()).toEqual(['b', 'c', 'd']);
});

test("an extender's reasons appear in the pod's condition, and pods that the extender does not manage do not wait for it", async () => {
  let answer: (value: unknown) => void = () => undefined;
  const gpus = await extender({ filter: () => new Promise((resolve) => (answer = resolve)) });
  const client = await cluster(
    [
      {
        urlPrefix: gpus.urlPrefix,
        filterVerb: 'filter',
        managedResources: [{ name: 'example.com/gpu', ignoredByScheduler: true }],
      },
    ],
    'a',
    'b',
  );
  // The nodes do not advertise this resource. Only the extender checks it.
  await client.create(resources.pods, pod('computing', { 'example.com/gpu': '8' }));
  await vi.waitFor(() => expect(gpus.asked).toHaveLength(1), patience);
  await client.create(resources.pods, pod('plain', { cpu: '1' }));
  await expect.poll(() => nodeOf(client, 'plain'), patience).toBeDefined();
  expect(await nodeOf(client, 'computing')).toBeUndefined();
  answer({ FailedNodes: { a: 'gpu too hot' }, FailedAndUnresolvableNodes: { b: 'gpu too old' } });
  await vi.waitFor(async () => {
    const message = '0/2 nodes are available: 1 gpu too hot, 1 gpu too old.';
    expect(await conditionOf(client, 'computing')).toMatchObject({
      reason: 'Unschedulable',
      message: expect.stringContaining(message),
    });
  }, patience);
});

test('a failing extender keeps its pods pending, unless it is ignorable', async () => {
  const broken = await extender({});
  const options = { urlPrefix: broken.urlPrefix, filterVerb: 'filter' };
  const strict = await cluster([options], 'a');
  await strict.create(resources.pods, pod('one'));
  await vi.waitFor(async () => {
    expect(await conditionOf(strict, 'one')).toMatchObject({
      reason: 'SchedulerError',
      message: expect.stringContaining(`${broken.urlPrefix}/filter failed: status 500`),
    });
  }, patience);
  broken.answers.filter = ({ Nodes }) => ({ Nodes });
  await expect.poll(() => nodeOf(strict, 'one'), patience).toBe('a');
  delete broken.answers.filter;
  const lenient = await cluster([{ ...options, ignorable: true }], 'a');
  await lenient.create(resources.pods, pod('one'));
  await expect.poll(() => nodeOf(lenient, 'one'), patience).toBe('a');
});

test('an extender binds the pods that it manages, and the scheduler binds the others', async () => {
  const binder = await extender({ bind: ({ PodName }) => ({ Error: PodName === 'unlucky' ? 'no gpu left' : '' }) });
  const client = await cluster(
    [{ urlPrefix: binder.urlPrefix, bindVerb: 'bind', managedResources: [{ name: 'example.com/gpu' }] }],
    'a',
  );
  await client.create(resources.pods, pod('unlucky', { 'example.com/gpu': '1' }));
  await client.create(resources.pods, pod('computing', { 'example.com/gpu': '1' }));
  await client.create(resources.pods, pod('plain'));
  await expect.poll(() => nodeOf(client, 'plain'), patience).toBe('a');
  const { uid } = (await get(client, 'computing')).metadata!;
  await vi.waitFor(() => {
    const binding = { PodName: 'computing', PodNamespace: 'default', PodUID: uid, Node: 'a' };
    expect(binder.of('bind')).toContainEqual(binding);
    // The failed binding is retried.
    expect(binder.of('bind').filter(({ PodName }) => PodName === 'unlucky').length).toBeGreaterThan(1);
  }, patience);
  expect(client.calls.filter(({ verb }) => verb === 'bind').map(({ name }) => name)).toEqual(['plain']);
});

test.each([true, false])(
  'an extender restricts the nodes for preemption (nodeCacheCapable: %s)',
  async (nodeCacheCapable) => {
    const guard = await extender({
      preempt({ NodeNameToVictims, NodeNameToMetaVictims }) {
        const { b } = NodeNameToMetaVictims ?? NodeNameToVictims;
        const Pods = b.Pods.map(({ UID, metadata }: { UID?: string; metadata?: { uid: string } }) => ({
          UID: UID ?? metadata?.uid,
        }));
        return { NodeNameToMetaVictims: { b: { Pods, NumPDBViolations: 0 } } };
      },
    });
    const client = await cluster([{ urlPrefix: guard.urlPrefix, preemptVerb: 'preempt', nodeCacheCapable }], 'a', 'b');
    const full = (nodeName: string, priority: number) => ({
      ...pod(`on-${nodeName}`, { cpu: '2' }, { nodeName, priority, terminationGracePeriodSeconds: 30 }),
    });
    // Without the extender, the scheduler would preempt the lower-priority pod on node a.
    await client.create(resources.pods, full('a', 1));
    await client.create(resources.pods, full('b', 5));
    await client.create(resources.pods, pod('high', { cpu: '2' }, { priority: 10 }));
    await vi.waitFor(async () => expect((await get(client, 'high')).status?.nominatedNodeName).toBe('b'), patience);
    await vi.waitFor(async () => {
      expect((await get(client, 'on-b')).metadata?.deletionTimestamp).toBeDefined();
    }, patience);
    expect((await get(client, 'on-a')).metadata?.deletionTimestamp).toBeUndefined();
  },
);

test('an invalid extender configuration is reported', () => {
  const url = { urlPrefix: 'https://extender.example' };
  expect(() => read({ urlPrefix: 'extender.example' })).toThrow('extenders[0].urlPrefix is "extender.example"');
  expect(() => read({ ...url, prioritizeVerb: 'p' })).toThrow('its weight must be 1 or more');
  expect(() => read({ ...url, httpTimeout: 'soon' })).toThrow('extenders[0].httpTimeout is "soon"');
  expect(() => read({ ...url, tlsConfig: { insecure: true } })).toThrow('certificates are always checked');
  expect(() => read({ ...url, bindVerb: 'b' }, { ...url, bindVerb: 'b' })).toThrow('only one of the extenders');
});
