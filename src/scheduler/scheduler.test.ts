import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import type { Event, Node, Pod, PodSpec } from '../api/generated/types/core-v1.ts';
import { ApiError } from '../api/status.ts';
import { resources } from '../api/types.ts';
import { InformerSet } from '../client/informer-set.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { Slices } from '../lib/async/time-slices.ts';
import { silentLogger } from '../lib/logger.ts';
import { metrics } from '../lib/metrics/registry.ts';
import { KnownCluster } from './known-cluster.ts';
import { startScheduler } from './scheduler.ts';

const patience = { timeout: 60_000, interval: 10 };
const controllers: AbortController[] = [];
afterEach(() => {
  for (const controller of controllers.splice(0)) controller.abort();
});

/** Resolves when the scheduler has stopped. */
function start(client: FakeApiClient): Promise<void> {
  const controller = new AbortController();
  controllers.push(controller);
  const informers = new InformerSet({ client, signal: controller.signal, logger: silentLogger });
  return startScheduler({ client, term: 1, signal: controller.signal }, { informers }, silentLogger);
}

const node = (name: string, cpu = '2'): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, labels: { 'kubernetes.io/hostname': name } },
  status: { allocatable: { cpu, memory: '4Gi', pods: '110' } },
});
async function join(client: FakeApiClient, joining: Node): Promise<void> {
  const created = await client.create(resources.nodes, joining);
  await client.update(resources.nodes, { ...created, status: joining.status }, 'status');
}
const pod = (name: string, cpu?: string, spec: Partial<PodSpec> = {}): Pod => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { namespace: 'default', name },
  spec: { containers: [{ name: 'c', image: 'i', ...(cpu && { resources: { requests: { cpu } } }) }], ...spec },
});
const nodeOf = async (client: FakeApiClient, name: string) =>
  (await client.get<Pod>(resources.pods, { namespace: 'default', name })).spec?.nodeName;

test('binds existing and new pods, and spreads them over the nodes', async () => {
  const client = new FakeApiClient();
  for (const name of ['a', 'b']) await join(client, node(name));
  for (let i = 0; i < 3; i++) await client.create(resources.pods, pod(`early-${i}`));
  void start(client);
  await client.create(resources.pods, pod('late'));
  await vi.waitFor(async () => {
    const { items } = await client.list<Pod>(resources.pods);
    const nodes = items.map((item) => item.spec?.nodeName).sort();
    expect(nodes).toEqual(['a', 'a', 'b', 'b']);
  }, patience);
});

test('an unschedulable pod reports the reason, and is bound when a node joins', async () => {
  const client = new FakeApiClient();
  await join(client, node('small', '1'));
  void start(client);
  await client.create(resources.pods, pod('big', '2'));
  await vi.waitFor(async () => {
    const { status } = await client.get<Pod>(resources.pods, { namespace: 'default', name: 'big' });
    expect(status?.conditions).toMatchObject([
      {
        type: 'PodScheduled',
        status: 'False',
        observedGeneration: 1,
        reason: 'Unschedulable',
        message: '0/1 nodes are available: 1 Insufficient cpu.',
      },
    ]);
    const { items } = await client.list<Event>(resources.events);
    expect(items.map((event) => event.reason)).toContain('FailedScheduling');
  }, patience);
  expect(metrics.text()).toContain('scheduler_pending_pods{queue="unschedulable"} 1');
  await join(client, node('large', '4'));
  await expect.poll(() => nodeOf(client, 'big')).toBe('large');
  expect(metrics.text()).toMatch(
    /scheduler_schedule_attempts_total\{profile="default-scheduler",result="unschedulable"\} \d/,
  );
});

test("the pod's status shows the later of two unschedulable reasons, even if the first status write is slow", async () => {
  const client = new FakeApiClient();
  await join(client, node('small', '1'));
  const first = Promise.withResolvers<void>();
  const patch = client.patch.bind(client);
  const patching = vi
    .spyOn(client, 'patch')
    .mockImplementationOnce((...call) => first.promise.then(() => patch(...call)));
  void start(client);
  await client.create(resources.pods, pod('big', '2'));
  await vi.waitFor(() => expect(patching).toHaveBeenCalled(), patience);
  await client.delete(resources.nodes, { name: 'small' });
  await join(client, { ...node('cordoned', '4'), spec: { unschedulable: true } });
  const later = '0/1 nodes are available: 1 node(s) were unschedulable.';
  const events = async () => (await client.list<Event>(resources.events)).items.map(({ message }) => message);
  await expect.poll(events, patience).toContain(later);
  first.resolve();
  await patching.mock.results[0]!.value;
  const said = async () => (await client.list<Pod>(resources.pods)).items[0]?.status?.conditions?.[0]?.message;
  await expect.poll(said, { timeout: 5_000 }).toBe(later);
});

test('metrics count the timed plugin calls by plugin, extension point and status', async () => {
  const client = new FakeApiClient();
  for (const name of ['a', 'b']) await join(client, node(name));
  await join(client, node('small', '500m'));
  const before = metrics.text();
  void start(client);
  await client.create(resources.pods, pod('first', '1'));
  const calls = (text: string, plugin: string, point: string, status: string) => {
    const series = `_count{plugin="${plugin}",extension_point="${point}",status="${status}"} `;
    return Number(text.split(`scheduler_plugin_execution_duration_seconds${series}`)[1]?.split('\n')[0] ?? 0);
  };
  const since = (...labels: [string, string, string]) => calls(metrics.text(), ...labels) - calls(before, ...labels);
  await expect.poll(() => since('DefaultBinder', 'Bind', 'Success')).toBe(1);
  expect(since('NodeResourcesFit', 'Filter', 'Success')).toBe(2);
  expect(since('NodeResourcesFit', 'Filter', 'UnschedulableAndUnresolvable')).toBe(1);
  expect(since('NodeResourcesFit', 'Score', 'Success')).toBe(2);
  expect(since('InterPodAffinity', 'PreFilter', 'Skip')).toBe(1);
});

test('pods that arrive together are bound together, however long scheduling takes', async () => {
  const client = new FakeApiClient();
  for (let i = 0; i < 20; i++) await join(client, node(`node-${i}`));
  for (let i = 0; i < 50; i++) await client.create(resources.pods, pod(`pod-${i}`));
  // Each time slice ends after one pod, and the clock is frozen.
  const due = vi.spyOn(Slices.prototype, 'due', 'get').mockReturnValue(true);
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => {
    for (const spy of [due, clock]) spy.mockRestore();
  });
  const turns = new Set<number>();
  let turn = 0;
  const bind = client.bind.bind(client);
  const binding = vi.spyOn(client, 'bind').mockImplementation((...call) => {
    turns.add(turn);
    return bind(...call);
  });
  void start(client);
  for (; binding.mock.calls.length < 50; turn++) await new Promise(setImmediate);
  expect(turns.size).toBe(1);
});

test("a bound pod's accounting is updated when it is resized or relabeled", async () => {
  const client = new FakeApiClient();
  const abort = new AbortController();
  controllers.push(abort);
  const known = new KnownCluster({
    informers: new InformerSet({ client, signal: abort.signal, logger: silentLogger }),
  });
  const metadata = { namespace: 'default', name: 'p', uid: 'u', generation: 1, labels: { app: 'a' } };
  const states = [
    [{ ...pod('p', '1', { nodeName: 'n' }), metadata }, 1_000, 'a'],
    [{ ...pod('p', '2', { nodeName: 'n' }), metadata: { ...metadata, generation: 2 } }, 2_000, 'a'],
    [
      { ...pod('p', '2', { nodeName: 'n' }), metadata: { ...metadata, generation: 2, labels: { app: 'b' } } },
      2_000,
      'b',
    ],
  ] as const;
  for (const [state, cpu, app] of states) {
    client.seed(resources.pods, state);
    await expect
      .poll(() => known.core.cluster.placed('default/p')?.shape)
      .toMatchObject({ requests: { cpu }, labels: { app } });
  }
});

test('reuses the capacity of a deleted pod', async () => {
  const client = new FakeApiClient();
  await join(client, node('only', '1'));
  void start(client);
  await client.create(resources.pods, pod('first', '1'));
  await expect.poll(() => nodeOf(client, 'first')).toBe('only');
  await client.create(resources.pods, pod('second', '1'));
  await vi.waitFor(async () => {
    const { status } = await client.get<Pod>(resources.pods, { namespace: 'default', name: 'second' });
    expect(status?.conditions?.[0]?.reason).toBe('Unschedulable');
  }, patience);
  await client.delete(resources.pods, { namespace: 'default', name: 'first' }, { gracePeriodSeconds: 0 });
  await expect.poll(() => nodeOf(client, 'second')).toBe('only');
});

test('ignores pods of another scheduler and gated pods', async () => {
  const client = new FakeApiClient();
  await join(client, node('a'));
  await client.create(resources.pods, pod('other', undefined, { schedulerName: 'mine' }));
  await client.create(resources.pods, pod('gated', undefined, { schedulingGates: [{ name: 'g' }] }));
  void start(client);
  await client.create(resources.pods, pod('ours'));
  await expect.poll(() => nodeOf(client, 'ours')).toBe('a');
  expect(await nodeOf(client, 'other')).toBeUndefined();
  expect(await nodeOf(client, 'gated')).toBeUndefined();
});

test('a higher-priority pod preempts a lower-priority pod, and is nominated until the victim is gone', async () => {
  const client = new FakeApiClient();
  await join(client, node('only', '1'));
  void start(client);
  await client.create(resources.pods, pod('low', '1', { terminationGracePeriodSeconds: 30 }));
  await expect.poll(() => nodeOf(client, 'low')).toBe('only');
  await client.create(resources.pods, pod('high', '1', { priority: 10 }));
  const get = (name: string) => client.get<Pod>(resources.pods, { namespace: 'default', name });
  await vi.waitFor(async () => {
    const low = await get('low');
    expect(low.metadata?.deletionTimestamp).toBeDefined();
    expect(low.status?.conditions).toContainEqual(
      expect.objectContaining({ type: 'DisruptionTarget', reason: 'PreemptionByScheduler' }),
    );
    expect((await get('high')).status?.nominatedNodeName).toBe('only');
  }, patience);
  await client.create(resources.pods, pod('late', '1'));
  client.remove(resources.pods, { namespace: 'default', name: 'low' });
  await expect.poll(() => nodeOf(client, 'high')).toBe('only');
  expect(await nodeOf(client, 'late')).toBeUndefined();
});

test('a failed binding releases the reservation and is retried', async () => {
  const client = new FakeApiClient();
  await join(client, node('only', '1'));
  let failures = 1;
  client.intercept = ({ verb }) => {
    if (verb === 'bind' && failures-- > 0) throw new ApiError('Timeout', 'no majority');
  };
  void start(client);
  await client.create(resources.pods, pod('one', '1'));
  await expect.poll(() => nodeOf(client, 'one'), patience).toBe('only');
});

test('the next pods are bound while a binding hangs', async () => {
  const client = new FakeApiClient();
  await join(client, node('only'));
  client.intercept = ({ verb, name }) =>
    verb === 'bind' && name === 'slow' ? new Promise<void>(() => undefined) : undefined;
  void start(client);
  await client.create(resources.pods, pod('slow'));
  await vi.waitFor(() => expect(client.calls.some(({ name, verb }) => verb === 'bind' && name === 'slow')).toBe(true));
  await client.create(resources.pods, pod('next'));
  await expect.poll(() => nodeOf(client, 'next'), patience).toBe('only');
});

test('stops at the end of its term even if a binding hangs', async () => {
  const client = new FakeApiClient();
  await join(client, node('only'));
  client.intercept = ({ verb }) => (verb === 'bind' ? new Promise<void>(() => undefined) : undefined);
  const ended = start(client);
  await client.create(resources.pods, pod('stuck'));
  await vi.waitFor(() => expect(client.calls.some(({ verb }) => verb === 'bind')).toBe(true), patience);
  controllers.at(-1)!.abort();
  await ended;
});

test("a new leader starts with a warm cache, and first catches up with the previous leader's bindings", async () => {
  const client = new FakeApiClient();
  for (const name of ['a', 'b']) await join(client, node(name, '1'));
  await client.create(resources.pods, pod('first', '1'));
  const controller = new AbortController();
  controllers.push(controller);
  const { signal } = controller;
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  const known = new KnownCluster({ informers });
  await known.pods.synced;
  await client.idle();
  expect(known.core.isWaiting('default/first')).toBe(true);
  client.holdWatches(resources.pods);
  await client.bind({ namespace: 'default', name: 'first' }, 'a');
  await client.create(resources.pods, pod('second', '1'));
  void startScheduler({ client, term: 2, signal }, { informers, known }, silentLogger);
  await expect.poll(() => nodeOf(client, 'second'), patience).toBe('b');
  expect(client.calls.filter(({ verb }) => verb === 'bind')).toHaveLength(2);
});

test('a new leader binds its first pod without waiting for other background work to finish', async () => {
  const client = new FakeApiClient();
  await join(client, node('a'));
  const controller = new AbortController();
  controllers.push(controller);
  const { signal } = controller;
  const informers = new InformerSet({ client, signal, logger: silentLogger });
  const known = new KnownCluster({ informers });
  await client.create(resources.pods, pod('first'));
  // The clock is frozen, so a wait for the backlog would never end.
  const clock = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => clock.mockRestore());
  const backlog = new Slices({ isBacklog: true });
  void startScheduler({ client, term: 2, signal }, { informers, known }, silentLogger);
  for (let turn = 0; turn < 200; turn++) await backlog.next();
  expect(client.calls.filter(({ verb }) => verb === 'bind')).toHaveLength(1);
});
