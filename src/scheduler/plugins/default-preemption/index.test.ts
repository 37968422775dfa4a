import { expect, test } from 'vitest';
import { asking, TestCluster } from '../../testing/test-cluster.ts';
import type { PodInfo } from '../../types.ts';
import { defaultPreemption, type PreemptionOptions } from './index.ts';

function preempt(world: TestCluster, pod: PodInfo, options: PreemptionOptions = {}) {
  const { diagnosis } = world.decider.decide(pod);
  return defaultPreemption(options).postFilter!(pod, world.decider.rescue(pod, diagnosis!));
}
const names = (pods: readonly PodInfo[] | undefined) => pods?.map(({ name }) => name);
const small = (name: string, priority = 0) => ({ name, priority, ...asking('1') });

test('chooses the node whose highest-priority victim has the lowest priority', () => {
  const world = new TestCluster({ a: {}, b: {} })
    .running('a', small('a-low'), small('a-mid', 5))
    .running('b', small('b-low'), small('b-high', 8));
  const rescued = preempt(world, world.pod({ priority: 10, ...asking('2') }));
  expect(rescued?.nodeName).toBe('a');
  expect(names(rescued?.victims)).toEqual(['a-mid', 'a-low']);
});

test('preempts as few pods as possible, lowest priority first', () => {
  const world = new TestCluster({ a: {} }).running('a', small('mid', 5), small('low', 1));
  expect(names(preempt(world, world.pod({ priority: 10, ...asking('1') }))?.victims)).toEqual(['low']);
});

test('leaves the cluster state unchanged', () => {
  const world = new TestCluster({ a: {} }).running('a', small('one'), small('two'));
  const before = structuredClone(world.cluster.node('a')!.requested);
  preempt(world, world.pod({ priority: 10, ...asking('2') }));
  expect(world.cluster.node('a')!.requested).toEqual(before);
  expect([...world.cluster.node('a')!.pods.keys()].sort()).toEqual(['default/one', 'default/two']);
});

test('avoids a victim whose disruption budget allows no disruption, even in favor of a higher-priority victim', () => {
  const world = new TestCluster({ a: {}, b: {} })
    .running('a', { ...small('guarded'), ...asking('2'), labels: { app: 'db' } })
    .running('b', { ...small('free', 5), ...asking('2') });
  const selector = [{ key: 'app', operator: 'In' as const, values: ['db'] }];
  const budget = { namespace: 'default', selector, disruptionsAllowed: 0, disruptedPods: new Set<string>() };
  const pod = world.pod({ priority: 10, ...asking('2') });
  expect(preempt(world, pod)?.nodeName).toBe('a');
  expect(preempt(world, pod, { budgets: () => [budget] })?.nodeName).toBe('b');
  expect(preempt(world, pod, { budgets: () => [{ ...budget, disruptionsAllowed: 1 }] })?.nodeName).toBe('a');
});

test('preempts a pod whose anti-affinity blocks the preemptor', () => {
  const term = { topologyKey: 'kubernetes.io/hostname', labelSelector: { matchLabels: { app: 'x' } } };
  const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
  const world = new TestCluster({ a: {} }).running('a', { name: 'shy', affinity }, { name: 'calm', labels: {} });
  expect(names(preempt(world, world.pod({ priority: 1 }))?.victims)).toEqual(['shy']);
});

test('reports why preemption cannot help', () => {
  const world = new TestCluster({ a: {}, b: { unschedulable: true }, c: {} })
    .running('a', small('equal', 10), small('equal-too', 10))
    .running('c', { ...small('low'), ...asking('500m') }, { ...small('high', 10), ...asking('1500m') });
  expect(preempt(world, world.pod({ priority: 10, ...asking('1') }))).toEqual({
    message:
      'preemption: 0/3 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming pod, ' +
      '1 Preemption is not helpful for scheduling.',
  });
  const polite = world.pod({ priority: 10, preemptionPolicy: 'Never', ...asking('1') });
  expect(preempt(world, polite)?.message).toBe('preemption: not eligible due to preemptionPolicy=Never.');
});

test('nominates a different node for each identical pod', () => {
  const world = new TestCluster({ a: {}, b: {}, c: {} });
  for (const name of ['a', 'b', 'c']) world.running(name, { ...small(`on-${name}`), ...asking('2') });
  const plugin = defaultPreemption();
  const places = ['x', 'y', 'z'].map((name) => {
    const pod = world.pod({ name, priority: 10, ...asking('2') });
    const { diagnosis } = world.decider.decide(pod);
    const { nodeName = '' } = plugin.postFilter!(pod, world.decider.rescue(pod, diagnosis!)) ?? {};
    world.nominations.set(pod, nodeName);
    return nodeName;
  });
  expect(places.sort()).toEqual(['a', 'b', 'c']);
});

test('does not reuse a cached candidate node whose victims would now include a more important pod', () => {
  const nodes = Array.from({ length: 30 }, (_, index) => `node-${index}`);
  const world = new TestCluster(Object.fromEntries(nodes.map((name) => [name, {}])));
  for (const name of nodes) world.running(name, small(`on-${name}`));
  const plugin = defaultPreemption();
  const rescue = (name: string) => {
    const pod = world.pod({ name, priority: 10, ...asking('2') });
    const rescued = plugin.postFilter!(pod, world.decider.rescue(pod, world.decider.decide(pod).diagnosis!))!;
    world.nominations.set(pod, rescued.nodeName!);
    return rescued;
  };
  const [, second, third] = rescue('x').candidates!;
  world.running(second!.node.name, small('important', 9));
  expect(rescue('y').candidates).toEqual([third]);
});

const inZone = (name: string) => ({ labels: { 'topology.kubernetes.io/zone': name } });
const web = (name: string) => ({ ...small(name, 10), owner: 'web' });
const batch = (name: string) => ({ ...small(name), owner: 'batch' });
/** Returns the nodes chosen for 40 pods with different UIDs, each tried alone. */
const chosen = (world: TestCluster) =>
  [...new Set(Array.from({ length: 40 }, (_, i) => preempt(world, world.pod(web(`new-${i}`)))?.nodeName))].sort();

test('at equal cost, prefers the node with fewer pods of the same owner', () => {
  const world = new TestCluster({ a: {}, b: {} });
  world.running('a', web('web-0'), batch('on-a')).running('b', small('other', 10), batch('on-b'));
  expect(chosen(world)).toEqual(['b']);
});

test("at equal cost, preempts in the zone where the victims' workload has more pods", () => {
  const world = new TestCluster({ a: inZone('small'), b: inZone('large'), c: inZone('large') });
  for (const name of ['a', 'b', 'c']) world.running(name, batch(`${name}-0`), batch(`${name}-1`));
  expect(chosen(world)).toEqual(['b', 'c']);
});

const withMemory = (pod: object, memory: string) => ({ ...pod, ...asking('1', memory) });

test('at equal cost and skew, preempts on the node with more requested memory', () => {
  const world = new TestCluster({ a: {}, b: {} });
  world.running('a', withMemory(batch('on-a'), '1Gi'), withMemory(small('light', 10), '1Gi'));
  world.running('b', withMemory(batch('on-b'), '1Gi'), withMemory(small('heavy', 10), '3Gi'));
  expect(chosen(world)).toEqual(['b']);
});

test('chooses at random between better host skew and better balance, but zone skew comes first', () => {
  const worldOf = (nodes: Record<string, object>) =>
    new TestCluster(nodes)
      .running('a', withMemory(batch('on-a'), '1Gi'), withMemory(small('light', 10), '1Gi'))
      .running('b', withMemory(batch('on-b'), '1Gi'), withMemory(web('heavy'), '3Gi'));
  expect(chosen(worldOf({ a: {}, b: {} }))).toEqual(['a', 'b']);
  expect(chosen(worldOf({ a: inZone('one'), b: inZone('two') }))).toEqual(['a']);
});
