import { describe, expect, it } from 'vitest';
import type { HorizontalPodAutoscaler, MetricSpec } from '../../api/generated/types/autoscaling-v2.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { Prng } from '../../lib/prng.ts';
import { timestamp } from '../shared/time.ts';
import { type AutoscalerPlan, type AutoscalerView, planAutoscaler, rescaled, unableToScale } from './plan.ts';
import type { Reading } from './readings.ts';
import { autoscalerOf, cpu, nowMs, podsOf, queue, scaleOf, used, viewOf } from './testing.ts';

const sizeOf = ({ rescale }: AutoscalerPlan, current: number) => rescale?.replicas ?? current;
const condition = ({ status }: Pick<AutoscalerPlan, 'status'>, type: string) =>
  status.conditions?.find((one) => one.type === type);
const problem: Reading = { problem: 'it is down' };

const pending = (pod: Pod) => {
  pod.status!.phase = 'Pending';
};
const justStarted = (pod: Pod) => {
  pod.status!.startTime = timestamp(nowMs - 60_000);
  pod.status!.conditions![0] = { type: 'Ready', status: 'False', lastTransitionTime: timestamp(nowMs - 60_000) };
};
/** Makes the pod ready so recently that its first metric window has not ended. */
const freshlyReady = (pod: Pod) => {
  pod.status!.startTime = timestamp(nowMs - 60_000);
  pod.status!.conditions![0] = { type: 'Ready', status: 'True', lastTransitionTime: timestamp(nowMs - 5_000) };
};
const overloaded = (pod: Pod) => {
  pod.status!.conditions![0] = { type: 'Ready', status: 'False', lastTransitionTime: timestamp(nowMs - 60_000) };
};
const last = (change: (pod: Pod) => void, from: number) => (pod: Pod, index: number) => {
  if (index >= from) change(pod);
};

describe('CPU with a target utilization of 50%', () => {
  const cases: [what: string, pods: Pod[], uses: (number | undefined)[], replicas: number][] = [
    ['twice the target: twice the pods', podsOf(3), [1000, 1000, 1000], 6],
    ['a part of a pod is a pod', podsOf(3), [700, 700, 700], 5],
    ['half the target: half the pods', podsOf(4), [250, 250, 250, 250], 2],
    ['within a tenth nothing is done', podsOf(4), [550, 550, 540, 540], 4],
    ['pods without a sample use nothing on the way up', podsOf(4), [1000, 1000, undefined, undefined], 4],
    ['that makes the step smaller', podsOf(4), [1000, 1000, 1000, undefined], 6],
    ['and all that they ask for on the way down', podsOf(4), [100, 100, 100, undefined], 3],
    ['which may end it', podsOf(3), [250, 250, undefined], 3],
    ['pods that wait for a node use nothing', podsOf(4, last(pending, 2)), [1000, 1000], 4],
    ['so do those that start', podsOf(4, last(justStarted, 3)), [1000, 1000, 1000, 1000], 6],
    ['and those whose first window is not over', podsOf(4, last(freshlyReady, 3)), [1000, 1000, 1000, 1000], 6],
    ['they do not count on the way down', podsOf(4, last(justStarted, 2)), [250, 250, 1000, 1000], 1],
    ['pods that got unready under load count', podsOf(2, overloaded), [1000, 1000], 4],
    [
      'failed and ending pods are left out',
      podsOf(
        4,
        last((pod) => (pod.status!.phase = 'Failed'), 2),
      ),
      [1000, 1000],
      4,
    ],
  ];
  it.each(cases)('%s', (_, pods, uses, replicas) => {
    const plan = planAutoscaler(viewOf(pods.length, { selection: { pods }, readings: [used(...uses)] }));
    expect(sizeOf(plan, pods.length)).toBe(replicas);
  });

  it('reports both utilization and average value in the status', () => {
    const { status, rescale } = planAutoscaler(viewOf(2, { readings: [used(900, 701)] }));
    const current = { averageUtilization: 80, averageValue: '800m' };
    expect(status).toMatchObject({
      currentReplicas: 2,
      observedGeneration: 3,
      currentMetrics: [{ type: 'Resource', resource: { name: 'cpu', current } }],
    });
    expect(rescale?.reason).toBe('cpu resource utilization (percentage of request) above target');
  });

  it('computes utilization only if the containers or the pod itself have a CPU request', () => {
    const silent = podsOf(2, (pod) => delete pod.spec!.containers[0]!.resources);
    const plan = planAutoscaler(viewOf(2, { selection: { pods: silent }, readings: [used(900, 900)] }));
    expect(condition(plan, 'ScalingActive')).toMatchObject({
      status: 'False',
      reason: 'FailedGetResourceMetric',
      message:
        'the HPA was unable to compute the replica count: failed to get cpu utilization: missing request for cpu in container main of Pod p0',
    });
    expect(plan.warnings.map(({ reason }) => reason)).toEqual([
      'FailedGetResourceMetric',
      'FailedComputeMetricsReplicas',
    ]);
    for (const pod of silent) pod.spec!.resources = { requests: { cpu: '2' } };
    const whole = planAutoscaler(viewOf(2, { selection: { pods: silent }, readings: [used(2000, 2000)] }));
    expect(whole.rescale?.replicas).toBe(4);
  });
});

describe('other metrics', () => {
  const metric = (type: string, source: object) => ({ type, ...source }) as MetricSpec;
  const average = { type: 'AverageValue', averageValue: '10' };
  const described = { apiVersion: 'v1', kind: 'Service', name: 'web' };
  const container = {
    name: 'memory',
    container: 'main',
    target: { type: 'Utilization', averageUtilization: 50 },
  };
  const gib = 2 ** 30 * 1_000;
  const cases: [MetricSpec, Reading, replicas: number, status: object][] = [
    [
      metric('Pods', { pods: { metric: { name: 'rps' }, target: average } }),
      used(20_000, 20_000),
      4,
      { pods: { metric: { name: 'rps' }, current: { averageValue: '20' } } },
    ],
    [
      metric('Resource', { resource: { name: 'memory', target: { type: 'AverageValue', averageValue: '1Gi' } } }),
      used(2 * gib, 2 * gib),
      4,
      { resource: { current: { averageValue: '2Gi' } } },
    ],
    [
      metric('ContainerResource', { containerResource: container }),
      used(gib, gib),
      4,
      { containerResource: { container: 'main', current: { averageUtilization: 100 } } },
    ],
    [
      metric('Object', {
        object: { metric: { name: 'rps' }, describedObject: described, target: { type: 'Value', value: '10' } },
      }),
      { total: 20_000 },
      4,
      { object: { describedObject: described, current: { value: '20' } } },
    ],
    [
      metric('Object', { object: { metric: { name: 'rps' }, describedObject: described, target: average } }),
      { total: 35_000 },
      4,
      { object: { current: { averageValue: '17500m' } } },
    ],
    [queue({ value: '10' }), { total: 5_000 }, 1, { external: { current: { value: '5' } } }],
    [queue({ averageValue: '10' }), { total: 31_000 }, 4, { external: { current: { averageValue: '15500m' } } }],
    [queue({ averageValue: '10' }), { total: 21_000 }, 2, { external: { current: { averageValue: '10500m' } } }],
  ];
  it.each(cases)('computes the replicas and the status for the metric %j', (spec, reading, replicas, status) => {
    const plan = planAutoscaler(viewOf(2, { autoscaler: autoscalerOf({ metrics: [spec] }), readings: [reading] }));
    expect(sizeOf(plan, 2)).toBe(replicas);
    expect(plan.status.currentMetrics).toMatchObject([{ type: spec.type, ...status }]);
  });
});

describe('several metrics', () => {
  const autoscaler = autoscalerOf({ metrics: [cpu(50), queue({ value: '10' })] });
  const plan = (...readings: Reading[]) => planAutoscaler(viewOf(4, { autoscaler, readings }));

  it('follows the metric that recommends the most replicas', () => {
    expect(plan(used(250, 250, 250, 250), { total: 20_000 }).rescale).toEqual({
      replicas: 8,
      reason: 'external metric queue(nil) above target',
    });
    expect(plan(used(1000, 1000, 1000, 1000), { total: 1_000 }).rescale?.replicas).toBe(8);
  });

  it('scales up but never down while one metric is unavailable', () => {
    const up = plan(problem, { total: 20_000 });
    expect(up.rescale?.replicas).toBe(8);
    expect(condition(up, 'ScalingActive')?.status).toBe('True');
    expect(up.warnings.map(({ reason }) => reason)).toEqual(['FailedGetResourceMetric']);
    const down = plan(used(100, 100, 100, 100), problem);
    expect(down.rescale).toBeUndefined();
    expect(condition(down, 'ScalingActive')).toMatchObject({ status: 'False', reason: 'FailedGetExternalMetric' });
    expect(down.warnings.at(-1)?.message).toBe(
      'invalid metrics (1 invalid out of 2), first error is: failed to get queue external metric value: unable to get external metric default/queue/nil: it is down',
    );
  });
});

describe('limits', () => {
  const cases: [current: number, spec: object, replicas: number, reason: string | undefined][] = [
    [9, { maxReplicas: 5 }, 5, 'Current number of replicas above Spec.MaxReplicas'],
    [2, { minReplicas: 3 }, 3, 'Current number of replicas below Spec.MinReplicas'],
    [0, { minReplicas: 3 }, 0, undefined],
  ];
  it.each(cases)('scales %i pods with %j to %i, regardless of metrics', (current, spec, replicas, reason) => {
    const plan = planAutoscaler(viewOf(current, { autoscaler: autoscalerOf(spec) }));
    expect([sizeOf(plan, current), plan.rescale?.reason]).toEqual([replicas, reason]);
    if (current === 0) expect(condition(plan, 'ScalingActive')).toMatchObject({ reason: 'ScalingDisabled' });
  });

  it('reports when a limit caps the recommendation', () => {
    const limitedBy = (spec: object, use: number) => {
      const readings = [used(use, use, use, use)];
      const plan = planAutoscaler(viewOf(4, { autoscaler: autoscalerOf(spec), readings }));
      return [plan.rescale?.replicas, condition(plan, 'ScalingLimited')?.reason];
    };
    expect(limitedBy({ maxReplicas: 6 }, 1000)).toEqual([6, 'TooManyReplicas']);
    expect(limitedBy({ minReplicas: 3 }, 100)).toEqual([3, 'TooFewReplicas']);
    expect(limitedBy({}, 2000)).toEqual([8, 'ScaleUpLimit']);
    expect(limitedBy({}, 1000)).toEqual([8, 'DesiredWithinRange']);
  });

  it('scales to zero and back on a metric that needs no pods', () => {
    for (const target of [{ value: '10' }, { averageValue: '10' }]) {
      const autoscaler = autoscalerOf({ minReplicas: 0, metrics: [cpu(50), queue(target)] });
      const idle = [used(0), { total: 0 }];
      expect(planAutoscaler(viewOf(1, { autoscaler, readings: idle })).rescale?.replicas).toBe(0);
      const asleep = planAutoscaler(viewOf(0, { autoscaler, readings: [problem, { total: 0 }] }));
      expect(asleep.rescale).toBeUndefined();
      expect(asleep.status.currentMetrics?.[1]).toHaveProperty('external');
      const woken = planAutoscaler(viewOf(0, { autoscaler, readings: [problem, { total: 12_000 }] }));
      expect(woken.rescale?.replicas).toBe(2);
    }
  });

  it.each([
    [0, 2],
    [3, 3],
  ])('with minReplicas %i, scales up a target that an older version scaled to zero', (minReplicas, replicas) => {
    const status = { desiredReplicas: 0, lastScaleTime: '1970-01-01T00:00:00Z' };
    const autoscaler = { ...autoscalerOf({ minReplicas, metrics: [queue({ value: '10' })] }), status };
    expect(planAutoscaler(viewOf(0, { autoscaler, readings: [{ total: 12_000 }] })).rescale?.replicas).toBe(replicas);
  });
});

describe('behavior', () => {
  const policy = (type: string, value: number, periodSeconds = 60) => ({ type, value, periodSeconds });
  const up = { selectPolicy: 'Max', stabilizationWindowSeconds: 0, policies: [policy('Percent', 900)] };
  const down = { selectPolicy: 'Max', stabilizationWindowSeconds: 0, policies: [policy('Percent', 100)] };
  const both = [policy('Pods', 1), policy('Percent', 50)];
  const ago = (seconds: number, by: number) => ({ atMs: nowMs - seconds * 1_000, by });
  /** Plans for 10 pods while the metrics recommend `wanted`. */
  const run = (wanted: number, behavior: object, past: Partial<AutoscalerView['past']> = {}) => {
    const autoscaler = autoscalerOf({ metrics: [queue({ averageValue: '1' })], behavior });
    const readings = [{ total: wanted * 1_000 }];
    const full = { recommendations: [], changes: [], ...past };
    return planAutoscaler(viewOf(10, { autoscaler, readings, past: full }));
  };
  const cases: [what: string, wanted: number, behavior: object, changes: object[], replicas: number][] = [
    ['all that is asked for', 40, { scaleUp: up, scaleDown: down }, [], 40],
    ['the largest step', 40, { scaleUp: { ...up, policies: both }, scaleDown: down }, [], 15],
    ['the smallest step', 40, { scaleUp: { ...up, policies: both, selectPolicy: 'Min' }, scaleDown: down }, [], 11],
    ['no step up', 40, { scaleUp: { ...up, selectPolicy: 'Disabled' }, scaleDown: down }, [], 10],
    ['the largest step down', 1, { scaleUp: up, scaleDown: { ...down, policies: both } }, [], 5],
    ['the smallest step down', 1, { scaleUp: up, scaleDown: { ...down, policies: both, selectPolicy: 'Min' } }, [], 9],
    ['no step down', 1, { scaleUp: up, scaleDown: { ...down, selectPolicy: 'Disabled' } }, [], 10],
    [
      'what is left of the period',
      40,
      { scaleUp: { ...up, policies: [policy('Pods', 5)] }, scaleDown: down },
      [ago(30, 3)],
      12,
    ],
    ['nothing is left', 40, { scaleUp: { ...up, policies: [policy('Pods', 5)] }, scaleDown: down }, [ago(30, 7)], 10],
    [
      'the period is over',
      40,
      { scaleUp: { ...up, policies: [policy('Pods', 5)] }, scaleDown: down },
      [ago(60, 5)],
      15,
    ],
    ['whole per cents', 40, { scaleUp: { ...up, policies: [policy('Percent', 10)] }, scaleDown: down }, [], 11],
  ];
  it.each(cases)('%s', (_, wanted, behavior, changes, replicas) => {
    expect(sizeOf(run(wanted, behavior, { changes: changes as never }), 10)).toBe(replicas);
  });

  const asked = (...of: [seconds: number, replicas: number][]) => ({
    recommendations: of.map(([seconds, replicas]) => ({ atMs: nowMs - seconds * 1_000, replicas })),
  });
  it('delays a scale-down by the stabilization window, five minutes by default', () => {
    const held = run(
      2,
      { scaleUp: up, scaleDown: { ...down, stabilizationWindowSeconds: undefined } },
      asked([299, 8]),
    );
    expect(held.rescale?.replicas).toBe(8);
    expect(condition(held, 'AbleToScale')).toMatchObject({ status: 'True', reason: 'ScaleDownStabilized' });
    const byDefault = planAutoscaler(viewOf(4, { readings: [used(100, 100, 100, 100)], past: undefined }));
    expect(byDefault.rescale).toBeUndefined();
    expect(run(2, { scaleUp: up, scaleDown: down }, asked([299, 8])).rescale?.replicas).toBe(2);
  });

  it('delays a scale-up by the stabilization window, if one is set', () => {
    const scaleUp = { ...up, stabilizationWindowSeconds: 60 };
    const plan = run(40, { scaleUp, scaleDown: down }, asked([70, 1], [50, 12]));
    expect(plan.rescale?.replicas).toBe(12);
    expect(condition(plan, 'AbleToScale')?.reason).toBe('ScaleUpStabilized');
  });

  it('applies the configured tolerance to both scale-ups and scale-downs', () => {
    const size = (wanted: number, tolerance: string) => {
      const behavior = { scaleUp: { ...up, tolerance }, scaleDown: { ...down, tolerance } };
      return sizeOf(run(wanted, behavior), 10);
    };
    expect([size(11, '0.05'), size(11, '0.2'), size(13, '0.2')]).toEqual([11, 10, 13]);
    expect([size(9, '0.05'), size(9, '0.2'), size(7, '0.2')]).toEqual([9, 10, 7]);
  });
});

describe('status', () => {
  it('reports an unusable selector', () => {
    const selection = { event: 'AmbiguousSelector', reason: 'AmbiguousSelector', message: 'two', error: 'two' };
    const plan = planAutoscaler(viewOf(2, { selection }));
    expect(plan.rescale).toBeUndefined();
    expect(condition(plan, 'ScalingActive')).toMatchObject({ status: 'False', reason: 'AmbiguousSelector' });
  });

  it('reports a successful and a failed rescale', () => {
    const view = viewOf(2, { readings: [used(1000, 1000)] });
    const plan = planAutoscaler(view);
    const { status, past } = rescaled(view, plan, 4);
    expect(status).toMatchObject({ currentReplicas: 2, desiredReplicas: 4, lastScaleTime: timestamp(nowMs) });
    expect(condition({ status }, 'AbleToScale')?.message).toBe(
      'the HPA controller was able to update the target scale to 4',
    );
    expect(past.recommendations).toEqual([{ atMs: nowMs, replicas: 4 }]);
    const failed = unableToScale({ ...view.autoscaler, status: plan.status }, 'write', 'no', nowMs);
    expect(condition({ status: failed }, 'AbleToScale')).toMatchObject({
      status: 'False',
      reason: 'FailedUpdateScale',
    });
  });

  it('stays the same while the inputs do not change', () => {
    const view = viewOf(2, { readings: [used(500, 500)] });
    const { status } = planAutoscaler(view);
    const later = { ...view, autoscaler: { ...view.autoscaler, status }, nowMs: nowMs + 15_000 };
    expect(planAutoscaler(later).status).toStrictEqual(status);
  });
});

it('planning is deterministic and respects replica limits and scaling policies for random inputs', () => {
  for (let seed = 1; seed <= 40; seed++) {
    const random = new Prng(seed);
    const minReplicas = random.integer(0, 5);
    const maxReplicas = minReplicas + random.integer(1, 30);
    const pods = { up: random.integer(1, 8), down: random.integer(1, 8) };
    const rules = (value: number) => ({
      selectPolicy: 'Max',
      stabilizationWindowSeconds: random.integer(0, 120),
      policies: [{ type: 'Pods', value, periodSeconds: 60 }],
    });
    const behavior = { scaleUp: rules(pods.up), scaleDown: rules(pods.down) };
    const metrics = [cpu(random.integer(1, 100)), queue({ value: '10' })];
    const autoscaler: HorizontalPodAutoscaler = autoscalerOf({ minReplicas, maxReplicas, metrics, behavior });
    let size = random.integer(minReplicas, maxReplicas);
    let past: AutoscalerView['past'];
    const sizes = [{ atMs: 0, size }];
    for (let round = 0; round < 30; round++) {
      const atMs = nowMs + round * 15_000;
      const uses = Array.from({ length: size }, () => (random.chance(0.1) ? undefined : random.integer(0, 3000)));
      const readings: Reading[] = [
        random.chance(0.1) ? problem : used(...uses),
        random.chance(0.1) ? problem : { total: random.integer(0, 100_000) },
      ];
      const view = { ...viewOf(size, { autoscaler, readings, past, nowMs: atMs }), scale: scaleOf(size) };
      const plan = planAutoscaler(view);
      if (round % 10 === 0) expect(planAutoscaler(structuredClone(view))).toEqual(plan);
      const next = sizeOf(plan, size);
      const where = `seed ${seed}, round ${round}`;
      expect(next, where).toBeGreaterThanOrEqual(minReplicas);
      expect(next, where).toBeLessThanOrEqual(maxReplicas);
      if (readings.includes(problem)) expect(next, where).toBeGreaterThanOrEqual(size);
      past = next === size ? plan.past : rescaled(view, plan, next).past;
      sizes.push({ atMs, size: next });
      // The replica count 60 seconds ago, at the start of the policy period.
      const before = sizes.findLast((one) => one.atMs <= atMs - 60_000)!.size;
      if (next > size) expect(next - before, where).toBeLessThanOrEqual(pods.up);
      if (next < size) expect(before - next, where).toBeLessThanOrEqual(pods.down);
      size = next;
    }
  }
});
