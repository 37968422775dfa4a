import { afterEach, expect, it } from 'vitest';
import type { Deployment } from '../../api/generated/types/apps-v1.ts';
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { Event } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import { resourceOfKind } from '../shared/resource-of-kind.ts';
import { timestamp } from '../shared/time.ts';
import { contextFor, harness, ManualClock } from '../testing/harness.ts';
import { deploymentOf } from '../testing/objects.ts';
import { horizontalPodAutoscalers as autoscalers, HorizontalPodAutoscalerController } from './controller.ts';
import type { MetricsApi, PodMetrics } from './metrics-api.ts';
import { autoscalerOf, nowMs, podsOf, queue } from './testing.ts';

const served = [{ ...resources.deployments, kind: 'Deployment', namespaced: true }];
const periodMs = 15_000;
const ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends.splice(0)) end();
});

/**
 * Starts a controller on the in-memory API and waits for its first evaluation. `usage` holds the CPU usage by pod name,
 * and the external metric `queue`.
 */
async function start(usage: Record<string, string>) {
  const clock = new ManualClock(nowMs);
  const { client, context, stop } = harness(clock);
  ends.push(stop);
  const asked: string[] = [];
  const metrics: MetricsApi = {
    async podMetrics(namespace) {
      asked.push(namespace);
      return Object.entries(usage).map<PodMetrics>(([name, cpu]) => ({
        metadata: { name },
        timestamp: timestamp(clock.nowMs()),
        window: '15s',
        containers: [{ name: 'main', usage: { cpu, memory: '1Mi' } }],
      }));
    },
    get: () =>
      usage.queue
        ? Promise.resolve({ items: [{ value: usage.queue }] })
        : Promise.reject(new ApiError('NotFound', 'there are none')),
  };
  const resourceOf = (apiVersion: string | undefined, kind: string) => resourceOfKind(served, apiVersion, kind);
  void new HorizontalPodAutoscalerController(context, { metrics, resourceOf, synced: Promise.resolve() }).run();
  await client.idle();
  const statusOf = (name = 'web') =>
    client.find<HorizontalPodAutoscaler>(autoscalers, { namespace: 'default', name })?.status;
  return {
    client,
    changeLeader(pauseMs: number) {
      for (const end of ends.splice(0)) end();
      clock.advance(pauseMs);
      const leader = contextFor(client, clock);
      ends.push(leader.stop);
      void new HorizontalPodAutoscalerController(leader.context, {
        metrics,
        resourceOf,
        synced: Promise.resolve(),
      }).run();
    },
    asked,
    statusOf,
    replicasOf: (name = 'web') =>
      client.find<Deployment>(resources.deployments, { namespace: 'default', name })?.spec?.replicas,
    reasonOf: (type: string, name?: string) => statusOf(name)?.conditions?.find((one) => one.type === type)?.reason,
    events: () => client.all<Event>(resources.events).map(({ reason, message }) => `${reason}: ${message}`),
    async next(ms = periodMs) {
      await client.idle();
      clock.advance(ms);
      await client.idle();
    },
  };
}

const named = (name: string, target = name): HorizontalPodAutoscaler => {
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: target };
  const autoscaler = autoscalerOf({ scaleTargetRef });
  return { ...autoscaler, metadata: { name, namespace: 'default' } };
};

it('scales up immediately on high usage, and down after the stabilization window', async () => {
  const usage: Record<string, string> = { p0: '1', p1: '1000m' };
  const { client, next, statusOf, replicasOf, reasonOf, events } = await start(usage);
  client.seed(resources.deployments, deploymentOf('web', 2));
  for (const pod of podsOf(2)) client.seed(resources.pods, pod);
  client.seed(autoscalers, named('web'));
  await next();
  expect(replicasOf()).toBe(4);
  expect(reasonOf('AbleToScale')).toBe('SucceededRescale');
  expect(statusOf()).toMatchObject({ currentReplicas: 2, desiredReplicas: 4, observedGeneration: 1 });
  const said = 'cpu resource utilization (percentage of request) above target';
  expect(events()).toEqual([`SuccessfulRescale: New size: 4; reason: ${said}`]);

  for (const pod of podsOf(4).slice(2)) client.seed(resources.pods, pod);
  for (const name of ['p0', 'p1', 'p2', 'p3']) usage[name] = '100m';
  await next();
  expect([replicasOf(), reasonOf('AbleToScale')]).toEqual([4, 'ScaleDownStabilized']);
  for (let round = 0; round < 21; round++) await next();
  expect(replicasOf()).toBe(1);
});

it('carries the scale-down stabilization window over to a new leader, without counting the time without a leader', async () => {
  const { client, next, replicasOf, changeLeader } = await start({ p0: '100m', p1: '100m' });
  client.seed(resources.deployments, deploymentOf('web', 2));
  for (const pod of podsOf(2)) client.seed(resources.pods, pod);
  client.seed(autoscalers, named('web'));
  for (let round = 0; round < 12; round++) await next();
  changeLeader(3_600_000);
  await next();
  expect(replicasOf()).toBe(2);
  for (let round = 0; round < 11; round++) await next();
  expect(replicasOf()).toBe(1);
  expect(client.find(autoscalers, key)?.metadata?.annotations).toEqual({});
});

const key = { namespace: 'default', name: 'web' };

it('acts on a new or edited autoscaler within a second, and reports the observed generation', async () => {
  const { client, next, replicasOf, statusOf } = await start({ p0: '1' });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  await next(1_000);
  expect(replicasOf()).toBe(2);
  await client.patch(autoscalers, key, 'merge', { spec: { minReplicas: 5 } });
  await next(1_000);
  expect(replicasOf()).toBe(5);
  expect(statusOf()?.conditions?.[0]).toMatchObject({ reason: 'SucceededRescale', observedGeneration: 2 });
});

/** Starts with one replica and an empty queue. */
async function startIdle() {
  const usage = { queue: '0' };
  const started = await start(usage);
  const { client } = started;
  const scaleDown = { stabilizationWindowSeconds: 0, policies: [{ type: 'Percent', value: 100, periodSeconds: 1 }] };
  const scaleUp = { policies: [{ type: 'Pods', value: 4, periodSeconds: 1 }] };
  const { spec } = autoscalerOf({
    minReplicas: 0,
    metrics: [queue({ averageValue: '10' })],
    behavior: { scaleDown, scaleUp },
  });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(autoscalers, { ...named('web'), spec });
  return { ...started, usage };
}

it('scales up a target that it scaled to zero, but not one that a user scaled to zero', async () => {
  const { client, usage, next, replicasOf, reasonOf } = await startIdle();
  await next();
  expect([replicasOf(), reasonOf('ScaledToZero')]).toEqual([0, 'ScaledToZero']);
  usage.queue = '20';
  await next();
  expect([replicasOf(), reasonOf('ScaledToZero')]).toEqual([2, 'NotScaledToZero']);
  await client.patch(resources.deployments, key, 'merge', { spec: { replicas: 0 } });
  await next();
  await next();
  expect([replicasOf(), reasonOf('ScalingActive')]).toEqual([0, 'ScalingDisabled']);
});

it('scales up from zero even if the status write after the scale-down failed', async () => {
  const { client, usage, next, replicasOf } = await startIdle();
  client.intercept = ({ verb, resource }) => {
    if (verb === 'update' && resource.resource === autoscalers.resource && replicasOf() === 0)
      throw new ApiError('ServiceUnavailable', 'no leader');
    return undefined;
  };
  await next();
  expect(replicasOf()).toBe(0);
  usage.queue = '20';
  await next();
  expect(replicasOf()).toBe(2);
});

it('reports missing metrics once, keeps the replicas, and writes nothing in the next evaluation', async () => {
  const { client, next, replicasOf, reasonOf, events } = await start({});
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  await next();
  expect([replicasOf(), reasonOf('ScalingActive')]).toEqual([1, 'FailedGetResourceMetric']);
  const told = events();
  client.calls.splice(0);
  await next();
  expect(events()).toEqual(told);
  expect(client.calls.map(({ verb }) => verb)).toEqual(['get']);
});

it('exports metrics under the Kubernetes names', async () => {
  const { client, next } = await start({ p0: '1' });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  await next();
  await client.idle();
  const lines = metrics
    .text()
    .split('\n')
    .filter((line) => line.startsWith('horizontal_pod_autoscaler_controller_'));
  expect(lines).toEqual(
    expect.arrayContaining([
      'horizontal_pod_autoscaler_controller_num_horizontal_pod_autoscalers 1',
      'horizontal_pod_autoscaler_controller_desired_replicas{namespace="default",hpa_name="web"} 2',
      expect.stringMatching(/^\w+_reconciliations_total\{action="scale_up",error="none"\} \d+$/),
      expect.stringMatching(
        /^\w+_metric_computation_total\{action="scale_up",error="none",metric_type="Resource"\} \d+$/,
      ),
    ]),
  );
});

it('queries usage once per namespace, regardless of the number of autoscalers', async () => {
  const { client, next, asked, replicasOf } = await start(
    Object.fromEntries(podsOf(20).map((pod) => [pod.metadata!.name!, '1'])),
  );
  const pods = podsOf(20);
  for (const [index, pod] of pods.entries()) {
    const name = `d${index}`;
    const selector = { matchLabels: { app: name } };
    client.seed(resources.deployments, deploymentOf(name, 1, { selector }));
    client.seed(resources.pods, { ...pod, metadata: { ...pod.metadata, labels: { app: name } } });
    client.seed(autoscalers, named(name));
  }
  await next();
  expect(asked).toEqual(['default']);
  expect(pods.map((_, index) => replicasOf(`d${index}`))).toEqual(pods.map(() => 2));
  await next();
  expect(asked).toHaveLength(2);
});

it('does not scale when two autoscalers select the same pods', async () => {
  const { client, next, replicasOf, reasonOf, statusOf, events } = await start({ p0: '1' });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  client.seed(autoscalers, named('other', 'web'));
  await next();
  expect([replicasOf(), reasonOf('ScalingActive'), reasonOf('ScalingActive', 'other')]).toEqual([
    1,
    'AmbiguousSelector',
    'AmbiguousSelector',
  ]);
  expect(statusOf()?.conditions?.find(({ type }) => type === 'ScalingActive')?.message).toBe(
    'pods by selector app=web are controlled by multiple HPAs: [{other default} {web default}]',
  );
  const told = events();
  expect(told.filter((event) => event.startsWith('AmbiguousSelector'))).toHaveLength(2);
  await next();
  expect(events()).toEqual(told);
  client.remove(autoscalers, { namespace: 'default', name: 'other' });
  await next();
  expect(replicasOf()).toBe(2);
});

it('reports a missing target and continues with the other autoscalers', async () => {
  const { client, next, replicasOf, statusOf } = await start({ p0: '1' });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  client.seed(autoscalers, named('lost'));
  const strange = named('strange');
  strange.spec!.scaleTargetRef = { apiVersion: 'example.com/v1', kind: 'Nothing', name: 'x' };
  client.seed(autoscalers, strange);
  await next();
  expect(replicasOf()).toBe(2);
  expect(statusOf('lost')?.conditions).toMatchObject([
    { type: 'AbleToScale', status: 'False', reason: 'FailedGetScale' },
  ]);
  expect(statusOf('strange')?.conditions?.[0]?.message).toBe(
    'the HPA controller was unable to get the target\'s current scale: no matches for kind "Nothing" in group "example.com"',
  );
});

it('retries a conflicting scale write and reports a forbidden one', async () => {
  const { client, next, replicasOf, reasonOf, events } = await start({ p0: '1' });
  client.seed(resources.deployments, deploymentOf('web', 1));
  client.seed(resources.pods, podsOf(1)[0]!);
  client.seed(autoscalers, named('web'));
  let reason: 'Forbidden' | 'Conflict' = 'Forbidden';
  let refusals = 1;
  client.intercept = ({ subresource, verb }) => {
    if (subresource === 'scale' && verb === 'update' && refusals-- > 0) throw new ApiError(reason, 'not now');
  };
  await next();
  expect([replicasOf(), reasonOf('AbleToScale')]).toEqual([1, 'FailedUpdateScale']);
  expect(events()[0]).toMatch(/^FailedRescale: New size: 2; reason: .*; error: not now$/);
  reason = 'Conflict';
  refusals = 2;
  await next();
  expect([replicasOf(), reasonOf('AbleToScale')]).toEqual([2, 'SucceededRescale']);
});
