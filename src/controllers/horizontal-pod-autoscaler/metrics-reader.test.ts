import { expect, it } from 'vitest';
import type { MetricSpec } from '../../api/generated/types/autoscaling-v2.ts';
import { ApiError } from '../../api/status.ts';
import type { MetricsApi } from './metrics-api.ts';
import { MetricsReader } from './metrics-reader.ts';
import { autoscalerOf } from './testing.ts';

const timestamp = '2026-01-01T00:00:00Z';
const atMs = Date.parse(timestamp);
const target = { type: 'AverageValue', averageValue: '1' };
const value = (name: string, amount: string) => ({ describedObject: { name }, timestamp, value: amount });

function reading(answers: Record<string, unknown>, pods: Awaited<ReturnType<MetricsApi['podMetrics']>> = []) {
  const asked: string[] = [];
  const api: MetricsApi = {
    async podMetrics(namespace) {
      asked.push(namespace);
      return pods;
    },
    async get(group, path) {
      const whole = `${group}/${path}`;
      asked.push(whole);
      if (whole in answers) return answers[whole];
      throw new ApiError('NotFound', 'no such metric');
    },
  };
  const ingresses = { group: 'networking.k8s.io', version: 'v1', resource: 'ingresses' };
  const reader = new MetricsReader(api, () => ingresses);
  return {
    asked,
    read: (metric: object) => reader.read(autoscalerOf(), metric as MetricSpec, 'app=web,tier in (a,b)'),
  };
}

it("sums the usage of a pod's containers, or reads a single container", async () => {
  const containers = [
    { name: 'main', usage: { cpu: '250m', memory: '1Ki' } },
    { name: 'proxy', usage: { cpu: '50000001n' } },
  ];
  const { read, asked } = reading({}, [{ metadata: { name: 'a' }, timestamp, window: '1m0.5s', containers }]);
  const sample = { atMs, windowMs: 60_500 };
  expect(await read({ resource: { name: 'cpu', target } })).toEqual({
    samples: new Map([['a', { ...sample, amount: 301 }]]),
  });
  expect(await read({ resource: { name: 'memory', target } })).toEqual({ samples: new Map() });
  expect(await read({ containerResource: { name: 'memory', container: 'main', target } })).toEqual({
    samples: new Map([['a', { ...sample, amount: 1_024_000 }]]),
  });
  expect(asked).toEqual(['default']);
});

it('queries custom and external metrics at the standard paths, without duplicate requests', async () => {
  const custom = 'custom.metrics.k8s.io/namespaces/default';
  const selector = { matchLabels: { verb: 'GET' } };
  const pods = `${custom}/pods/*/rps?labelSelector=app%3Dweb%2Ctier+in+%28a%2Cb%29&metricLabelSelector=verb%3DGET`;
  const { read, asked } = reading({
    [pods]: { items: [value('a', '1500m'), value('b', '2')] },
    [`${custom}/ingresses.networking.k8s.io/front/rps`]: { items: [value('front', '7')] },
    [`${custom}/metrics/rps`]: { items: [value('default', '8')] },
    'external.metrics.k8s.io/namespaces/default/queue?labelSelector=verb%3DGET': {
      items: [{ value: '3' }, { value: '500m' }],
    },
  });
  const metric = { name: 'rps' };
  const ofPods = { pods: { metric: { ...metric, selector }, target } };
  const [first, again] = await Promise.all([read(ofPods), read(ofPods)]);
  expect(first).toEqual({
    samples: new Map([
      ['a', { amount: 1500, atMs, windowMs: 60_000 }],
      ['b', { amount: 2000, atMs, windowMs: 60_000 }],
    ]),
  });
  expect(again).toEqual(first);
  expect(asked).toHaveLength(1);
  const front = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name: 'front' };
  expect(await read({ object: { metric, target, describedObject: front } })).toEqual({ total: 7000 });
  const namespace = { apiVersion: 'v1', kind: 'Namespace', name: 'other' };
  expect(await read({ object: { metric, target, describedObject: namespace } })).toEqual({ total: 8000 });
  expect(await read({ external: { metric: { name: 'queue', selector }, target } })).toEqual({ total: 3500 });
});

it('reports why a metric cannot be read', async () => {
  const { read } = reading({ 'external.metrics.k8s.io/namespaces/default/queue': { items: [] } });
  const problems = [
    { resource: { name: 'cpu', target } },
    { external: { metric: { name: 'queue' }, target } },
    { pods: { metric: { name: 'rps' }, target } },
  ].map(async (metric) => ((await read(metric)) as { problem: string }).problem);
  expect(await Promise.all(problems)).toEqual([
    'no metrics returned from resource metrics API',
    'no metrics returned from external metrics API',
    'unable to fetch metrics from custom metrics API: no such metric',
  ]);
});
