/** Scenarios with several node sizes, zones and taints, and typical workloads. */
import type { Node, PodSpec, Taint } from '../../api/generated/types/core-v1.ts';
import type { Scenario, Workload } from './scenario.ts';

const zone = 'topology.kubernetes.io/zone';
const hostname = 'kubernetes.io/hostname';

const sizes = {
  small: { cpu: '4', memory: '16Gi' },
  medium: { cpu: '8', memory: '32Gi' },
  large: { cpu: '16', memory: '128Gi' },
} as const;

interface Group {
  readonly count: number;
  readonly size: keyof typeof sizes;
  readonly zones: readonly string[];
  readonly labels?: Record<string, string>;
  readonly taints?: readonly Taint[];
}

function nodesOf(...groups: readonly Group[]): Node[] {
  return groups.flatMap(({ count, size, zones, labels, taints }, group) =>
    Array.from({ length: count }, (_, index): Node => {
      const name = `node-${group}-${index}`;
      const amounts = { ...sizes[size], pods: '110' };
      const all = { [hostname]: name, [zone]: zones[index % zones.length]!, size, ...labels };
      return {
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name, labels: all },
        spec: { taints: [...(taints ?? [])] },
        status: { capacity: amounts, allocatable: amounts },
      };
    }),
  );
}

const app = (name: string) => ({ matchLabels: { app: name } });
const workload = (name: string, count: number, cpu: string, memory: string, spec?: Partial<PodSpec>): Workload => ({
  name,
  count,
  cpu,
  memory,
  ...(spec && { spec }),
});
const required = (name: string, topologyKey: string) => ({
  requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey, labelSelector: app(name) }],
});
const preferred = (name: string, topologyKey: string, weight: number) => ({
  preferredDuringSchedulingIgnoredDuringExecution: [
    { weight, podAffinityTerm: { topologyKey, labelSelector: app(name) } },
  ],
});
const spread = (name: string, topologyKey: string, whenUnsatisfiable: string, maxSkew = 1) => ({
  maxSkew,
  topologyKey,
  whenUnsatisfiable,
  labelSelector: app(name),
});
const port = (hostPort: number, cpu: string, memory: string): Partial<PodSpec> => ({
  containers: [
    {
      name: 'main',
      image: 'app:1',
      ports: [{ containerPort: 80, hostPort }],
      resources: { requests: { cpu, memory } },
    },
  ],
});

const threeZones = ['a', 'b', 'c'];
const ordinary = nodesOf(
  { count: 6, size: 'small', zones: threeZones },
  { count: 6, size: 'medium', zones: threeZones },
  { count: 3, size: 'large', zones: threeZones },
);
const unequal = nodesOf(
  { count: 6, size: 'medium', zones: ['a'] },
  { count: 3, size: 'medium', zones: ['b'] },
  { count: 2, size: 'large', zones: ['c'] },
);
const kinds = nodesOf(
  { count: 6, size: 'medium', zones: threeZones },
  { count: 3, size: 'large', zones: threeZones, labels: { disk: 'ssd' } },
  {
    count: 3,
    size: 'large',
    zones: threeZones,
    labels: { gpu: 'yes' },
    taints: [{ key: 'gpu', value: 'yes', effect: 'NoSchedule' }],
  },
  { count: 3, size: 'medium', zones: threeZones, taints: [{ key: 'old', effect: 'PreferNoSchedule' }] },
);
const wantsSsd: Partial<PodSpec> = {
  affinity: {
    nodeAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [
        { weight: 50, preference: { matchExpressions: [{ key: 'disk', operator: 'In', values: ['ssd'] }] } },
      ],
    },
  },
};
const onGpu: Partial<PodSpec> = { nodeSelector: { gpu: 'yes' }, tolerations: [{ key: 'gpu', operator: 'Exists' }] };

export const scenarios: readonly Scenario[] = [
  {
    name: 'plain pods on nodes of three sizes',
    nodes: ordinary,
    steps: [
      {
        create: [
          workload('web', 40, '250m', '256Mi'),
          workload('api', 25, '500m', '1Gi'),
          workload('cache', 10, '200m', '4Gi'),
        ],
      },
      { create: [workload('batch', 30, '1', '512Mi')] },
    ],
  },
  {
    name: 'spread constraints over unequal zones',
    nodes: unequal,
    steps: [
      {
        create: [
          workload('strict', 21, '500m', '1Gi', {
            topologySpreadConstraints: [
              spread('strict', zone, 'DoNotSchedule'),
              spread('strict', hostname, 'ScheduleAnyway'),
            ],
          }),
          workload('loose', 22, '500m', '512Mi', {
            topologySpreadConstraints: [spread('loose', zone, 'ScheduleAnyway')],
          }),
        ],
      },
      {
        create: [
          workload('hosts', 22, '250m', '1Gi', {
            topologySpreadConstraints: [spread('hosts', hostname, 'DoNotSchedule')],
          }),
        ],
      },
    ],
  },
  {
    name: 'affinity and anti-affinity',
    nodes: ordinary,
    steps: [
      { create: [workload('db', 5, '1', '4Gi', { affinity: { podAntiAffinity: required('db', hostname) } })] },
      {
        create: [
          workload('near', 12, '250m', '512Mi', { affinity: { podAffinity: required('db', zone) } }),
          workload('beside', 6, '250m', '512Mi', { affinity: { podAffinity: required('db', hostname) } }),
          workload('alone', 17, '500m', '1Gi', { affinity: { podAntiAffinity: required('alone', hostname) } }),
        ],
      },
    ],
  },
  {
    name: 'preferred affinity, taints and node selectors',
    nodes: kinds,
    steps: [
      { create: [workload('fast', 20, '500m', '2Gi', wantsSsd), workload('train', 10, '4', '16Gi', onGpu)] },
      {
        create: [
          workload('friends', 18, '250m', '512Mi', { affinity: { podAffinity: preferred('fast', zone, 20) } }),
          workload('apart', 18, '250m', '512Mi', { affinity: { podAntiAffinity: preferred('apart', hostname, 80) } }),
          workload('other', 30, '500m', '1Gi'),
        ],
      },
    ],
  },
  {
    name: 'host ports',
    nodes: kinds,
    steps: [
      {
        create: [
          workload('ingress', 14, '250m', '256Mi', port(80, '250m', '256Mi')),
          workload('admin', 5, '250m', '256Mi', port(8080, '250m', '256Mi')),
          workload('plain', 25, '500m', '1Gi'),
        ],
      },
    ],
  },
  {
    name: 'a full cluster, and pods of higher priority',
    nodes: unequal,
    steps: [
      { create: [workload('low', 88, '1', '1Gi', { priority: 0 })] },
      {
        create: [
          workload('high', 8, '3', '4Gi', { priority: 1_000 }),
          workload('middle', 6, '1', '2Gi', { priority: 10 }),
        ],
      },
    ],
  },
  {
    name: 'nodes are drained',
    nodes: ordinary,
    steps: [
      {
        create: [
          workload('web', 30, '250m', '512Mi'),
          workload('shop', 18, '500m', '1Gi', { topologySpreadConstraints: [spread('shop', zone, 'DoNotSchedule')] }),
          workload('db', 6, '1', '4Gi', { affinity: { podAntiAffinity: required('db', hostname) } }),
        ],
      },
      { drain: 'node-2-0' },
      { drain: 'node-0-1' },
      { create: [workload('later', 20, '500m', '1Gi')] },
    ],
  },
];
