import { expect, test } from 'vitest';
import type { Node, PodSpec } from '../api/generated/types/core-v1.ts';
import { Cache } from '../scheduler/cache.ts';
import { place } from '../scheduler/plan.ts';
import { nodePorts } from '../scheduler/plugins/node-ports/filter.ts';
import { leastAllocated } from '../scheduler/plugins/node-resources/filter.ts';
import { toNodeFacts, toPodInfo } from '../scheduler/pod-info.ts';

const labels = { app: 'web' };
const container = { name: 'c', image: 'i', resources: { requests: { cpu: '1' } } };
const pod = (name: string, spec: Partial<PodSpec> = {}) =>
  toPodInfo({ metadata: { namespace: 'default', name, labels }, spec: { containers: [container], ...spec } });

/** Node `a` runs one pod, and node `b` none. */
function cluster(specOfB: Node['spec'] = {}, first = pod('first'), pods = '10'): Cache {
  const cache = new Cache();
  const status = { allocatable: { cpu: '2', memory: '1Gi', pods } };
  cache.setNode(toNodeFacts({ metadata: { name: 'a', labels: { zone: 'a' } }, status }));
  cache.setNode(toNodeFacts({ metadata: { name: 'b', labels: { zone: 'b' } }, spec: specOfB, status }));
  cache.assume(first, 'a');
  return cache;
}

test('toPodInfo has the flat fields and the shape', () => {
  expect([pod('p').requests.get('cpu'), pod('p').shape.requests.cpu, pod('p').labels]).toEqual([1000, 1000, labels]);
});

test('place prefers the emptier node, unless the pod selects the other', () => {
  const nodes = cluster().nodes();
  const [a, b] = leastAllocated.score(pod('p'), nodes);
  expect(b).toBeGreaterThan(a!);
  expect(place(pod('p'), nodes, 0)).toEqual({ nodeName: 'b' });
  expect(place(pod('p', { nodeSelector: { zone: 'a' } }), nodes, 0)).toEqual({ nodeName: 'a' });
});

const term = { topologyKey: 'zone', labelSelector: { matchLabels: labels } };
test.each<[string, Partial<PodSpec>]>([
  ['Insufficient cpu', { overhead: { cpu: '1' } }],
  [
    'anti-affinity rules',
    { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } },
  ],
  ['spread constraints', { topologySpreadConstraints: [{ ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' }] }],
])('place reports "%s" until the assumed pod is forgotten', (reason, spec) => {
  const cache = cluster({ taints: [{ key: 'k', effect: 'NoSchedule' }] });
  expect(place(pod('p', spec), cache.nodes(), 0)).toMatchObject({ message: expect.stringContaining(reason) });
  cache.forget('default/first');
  expect(place(pod('p', spec), cache.nodes(), 0)).toEqual({ nodeName: 'a' });
});

test('place respects the pod limit and a cordon', () => {
  expect(place(pod('p'), cluster({ unschedulable: true }, pod('first'), '1').nodes(), 0)).toEqual({
    nodeName: undefined,
    message: '0/2 nodes are available: 1 Too many pods, 1 node(s) were unschedulable.',
  });
});

test('nodePorts refuses a host port that is in use', () => {
  const spec = { containers: [{ ...container, ports: [{ containerPort: 80, hostPort: 80 }] }] };
  const nodes = cluster({}, pod('first', spec)).nodes();
  expect(nodes.map((node) => nodePorts.filter(pod('p', spec), node) === undefined)).toEqual([false, true]);
});
