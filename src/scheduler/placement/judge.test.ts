import { expect, test } from 'vitest';
import type { PodSpec } from '../../api/generated/types/core-v1.ts';
import { judge } from './judge.ts';
import type { Scenario } from './scenario.ts';

const zone = 'topology.kubernetes.io/zone';
const hostname = 'kubernetes.io/hostname';
const labelSelector = { matchLabels: { app: 'x' } };
const required = { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: zone, labelSelector }] };

/** A scenario with two nodes in zone a, one tainted node in zone b, and two pods of one CPU each. */
function scenario(spec: Partial<PodSpec>): Scenario {
  const node = (name: string, zoneName: string, tainted = false) => ({
    metadata: { name, labels: { [hostname]: name, [zone]: zoneName } },
    spec: tainted ? { taints: [{ key: 'k', effect: 'NoSchedule' }] } : {},
    status: { allocatable: { cpu: '1500m', memory: '4Gi', pods: '10' } },
  });
  return {
    name: 'two pods',
    nodes: [node('a1', 'a'), node('a2', 'a'), node('b1', 'b', true)],
    steps: [{ create: [{ name: 'x', count: 2, cpu: '1', memory: '1Gi', spec }] }, { drain: 'a1' }],
  };
}

const port: Partial<PodSpec> = { containers: [{ name: 'c', ports: [{ containerPort: 80, hostPort: 80 }] }] };
const spread = { maxSkew: 1, topologyKey: zone, whenUnsatisfiable: 'DoNotSchedule', labelSelector };

test.each<[what: string, spec: Partial<PodSpec>, journal: string[], broken: string[]]>([
  ['all is well', {}, ['0>0 1>1'], []],
  ['too much cpu', {}, ['0>0 1>0'], ['x-1 on a1: the pods request more cpu than the node has']],
  ['room was made', {}, ['0>0 -0 1>0'], []],
  ['a taint', {}, ['0>2'], ['x-0 on b1: a taint is not tolerated']],
  ['a tolerated taint', { tolerations: [{ operator: 'Exists' }] }, ['0>2'], []],
  [
    'a selector',
    { nodeSelector: { [zone]: 'b' } },
    ['0>0'],
    ["x-0 on a1: the node does not match the pod's node selector or node affinity"],
  ],
  ['a host port', port, ['0>0 1>0'], ['x-1 on a1: a host port is taken']],
  ['affinity', { affinity: { podAffinity: required } }, ['0>0 1>1'], []],
  [
    'affinity over zones',
    { affinity: { podAffinity: required }, tolerations: [{ operator: 'Exists' }] },
    ['0>0 1>2'],
    ["x-1 on b1: the pod's affinity is not satisfied"],
  ],
  [
    'anti-affinity',
    { affinity: { podAntiAffinity: required } },
    ['0>0 1>1'],
    ["x-1 on a2: the pod's anti-affinity is violated", 'x-1 on a2: the anti-affinity of x-0 is violated'],
  ],
  ['spread', { topologySpreadConstraints: [spread] }, ['0>0 1>1'], [`x-1 on a2: maxSkew is exceeded for ${zone}`]],
  ['a drained node', {}, ['0>0 1>1', '-0 =0 2>0'], ['x-0 on a1: the node is cordoned']],
  ['a second node', {}, ['0>0 0>1'], ['x-0 on a2: the pod is already placed']],
])('the placement check reports exactly the broken rules: %s', (_, spec, journal, broken) => {
  expect(judge(scenario(spec), journal).broken).toEqual(broken);
});

test('reports the number of placed pods, the skew and the deviation in resource usage', () => {
  const { placed, skew, deviation } = judge(scenario({ tolerations: [{ operator: 'Exists' }] }), ['0>1 1>2', '']);
  expect(placed).toBe(2);
  expect(skew).toEqual({ host: 1, zone: 0 });
  expect(deviation).toEqual({ cpu: 0, memory: 0 });
});
