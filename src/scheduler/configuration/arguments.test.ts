import { expect, test } from 'vitest';
import { writeYaml } from '../../lib/yaml/index.ts';
import { listedDevices } from '../plugins/dynamic-resources/device-view.ts';
import { asking, TestCluster } from '../testing/test-cluster.ts';
import { readConfiguration } from './read.ts';

const hostname = 'kubernetes.io/hostname';
const gpu = 'example.com/gpu';

/** Creates a cluster with these arguments for one plugin. An unknown field fails the test. */
function cluster(nodes: ConstructorParameters<typeof TestCluster>[0], name: string, args: object): TestCluster {
  const profiles = [{ pluginConfig: [{ name, args }] }];
  const whole = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', profiles };
  const make = readConfiguration(writeYaml(whole), 'scheduler.yaml', (message) => expect.fail(message));
  return new TestCluster(nodes, make({})[0]!.plugins);
}

const requesting = (requests: Record<string, string>) => ({ containers: [{ name: 'c', resources: { requests } }] });
const inPool = (pool: string) => ({ matchExpressions: [{ key: 'pool', operator: 'In', values: [pool] }] });

test("NodeAffinity: a profile's required affinity applies in addition to the pod's", () => {
  const addedAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [inPool('batch')] } };
  const world = cluster({ a: {}, b: { labels: { pool: 'batch' } } }, 'NodeAffinity', { addedAffinity });
  expect([world.place(), world.place(), world.place()]).toEqual(['b', 'b', 'b']);
  expect(world.decide({ nodeSelector: { [hostname]: 'a' } })).toBe(
    "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, 1 node(s) didn't match scheduler-enforced node affinity.",
  );
});

test("NodeAffinity: a profile's preferred affinity is weighed against the pod's", () => {
  const preferring = (pool: string, weight: number) => ({
    preferredDuringSchedulingIgnoredDuringExecution: [{ weight, preference: inPool(pool) }],
  });
  const nodes = { a: { labels: { pool: 'web' } }, b: { labels: { pool: 'batch' } } };
  const world = cluster(nodes, 'NodeAffinity', { addedAffinity: preferring('batch', 50) }).running('b', asking('1'));
  expect(world.decide()).toBe('b');
  expect(world.decide({ affinity: { nodeAffinity: preferring('web', 10) } })).toBe('b');
  expect(world.decide({ affinity: { nodeAffinity: preferring('web', 90) } })).toBe('a');
});

const toDatabase = { topologyKey: hostname, labelSelector: { matchLabels: { app: 'db' } } };
const needsDatabase = { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [toDatabase] } } };
const likesDatabase = {
  affinity: {
    podAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 10, podAffinityTerm: toDatabase }] },
  },
};

test.each([
  [{}, 'b'],
  [{ hardPodAffinityWeight: 50 }, 'a'],
  [{ hardPodAffinityWeight: 50, ignorePreferredTermsOfExistingPods: true }, 'c'],
])("InterPodAffinity with %j: a pod that matches other pods' affinity is placed on %s", (args, node) => {
  const world = cluster({ a: {}, b: {}, c: {} }, 'InterPodAffinity', args);
  world.running('a', needsDatabase).running('b', likesDatabase);
  expect(world.decide({ labels: { app: 'db' } })).toBe(node);
});

test("InterPodAffinity: other pods' required affinity is not scored if hardPodAffinityWeight is 0", () => {
  const decide = (args: object) =>
    cluster({ a: {}, b: {} }, 'InterPodAffinity', args)
      .running('a', needsDatabase)
      .decide({ labels: { app: 'db' } });
  expect([decide({}), decide({ hardPodAffinityWeight: 0 })]).toEqual(['a', 'b']);
});

test.each([
  [{ ignoredResources: [gpu] }, 'a'],
  [{ ignoredResourceGroups: ['example.com'] }, 'a'],
  [{ ignoredResourceGroups: ['example'] }, `0/1 nodes are available: 1 Insufficient ${gpu}.`],
])('NodeResourcesFit with %j: a pod that requests a GPU that no node has results in "%s"', (args, said) => {
  expect(cluster({ a: {} }, 'NodeResourcesFit', args).decide(requesting({ [gpu]: '1' }))).toBe(said);
});

test("NodeResourcesFit: a node's GPU usage does not attract pods that request no GPU", () => {
  const resources = [{ name: 'cpu' }, { name: gpu, weight: 10 }];
  const nodes = { a: { allocatable: { [gpu]: '4' } }, b: { allocatable: { [gpu]: '4' } } };
  const world = cluster(nodes, 'NodeResourcesFit', { scoringStrategy: { type: 'MostAllocated', resources } });
  world.running('a', requesting({ [gpu]: '3' })).running('b', asking('1', '2Gi'));
  expect(world.decide(requesting({ [gpu]: '1' }))).toBe('a');
  expect(world.decide(asking('100m', '200Mi'))).toBe('b');
});

test('NodeResourcesBalancedAllocation: balances additional configured resources', () => {
  const nodes = { a: { allocatable: { [gpu]: '1', cpu: '2100m' } }, b: { allocatable: { [gpu]: '4' } } };
  const pod = requesting({ cpu: '500m', memory: '1Gi', [gpu]: '1' });
  const decide = (...names: string[]) =>
    cluster(nodes, 'NodeResourcesBalancedAllocation', { resources: names.map((name) => ({ name, weight: 1 })) })
      .running('b', asking('20m', '40Mi'))
      .decide(pod);
  expect([decide('cpu', 'memory'), decide(), decide('cpu', 'memory', gpu)]).toEqual(['a', 'a', 'b']);
});

test('arguments may include apiVersion and kind, as kube-scheduler prints them', () => {
  const args = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'VolumeBindingArgs', bindTimeoutSeconds: 600 };
  expect(cluster({ a: {} }, 'VolumeBinding', args).decide()).toBe('a');
});

test.each([
  [
    'InterPodAffinity',
    { hardPodAffinityWeight: 101 },
    'hardPodAffinityWeight is 101, but must be a whole number from 0',
  ],
  ['DynamicResources', { filterTimeout: 'soon' }, 'filterTimeout is "soon", but must be a duration'],
  ['DynamicResources', { bindingTimeout: '10ms' }, 'bindingTimeout is "10ms", but must be a duration from 1s'],
  [
    'NodeAffinity',
    { addedAffinity: { requiredDuringSchedulingIgnoredDuringExecution: {} } },
    'nodeSelectorTerms is missing',
  ],
])('invalid arguments of %s are reported', (name, args, message) => {
  expect(() => cluster({}, name, args)).toThrow(`scheduler.yaml: arguments of ${name}: `);
  expect(() => cluster({}, name, args)).toThrow(message);
});

test('with DynamicResources disabled, a DeviceClass does not provide its extended resource', () => {
  const profiles = [{ plugins: { multiPoint: { disabled: [{ name: 'DynamicResources' }] } } }];
  const whole = { apiVersion: 'kubescheduler.config.k8s.io/v1', kind: 'KubeSchedulerConfiguration', profiles };
  const make = readConfiguration(writeYaml(whole), 'scheduler.yaml', (message) => expect.fail(message));
  const classes = [{ metadata: { name: 'gpu' }, spec: { extendedResourceName: gpu } }];
  const [profile] = make({ devices: listedDevices({ claims: [], slices: [], classes }) });
  expect(new TestCluster({ a: {} }, profile!.plugins).decide(requesting({ [gpu]: '1' }))).toContain(
    `Insufficient ${gpu}`,
  );
});
