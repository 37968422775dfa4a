/** Builders for the tests in this directory. */
import type { Scale } from '../../api/generated/types/autoscaling-v1.ts';
import type { HorizontalPodAutoscaler, MetricSpec } from '../../api/generated/types/autoscaling-v2.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { podOf } from '../testing/objects.ts';
import type { AutoscalerView } from './plan.ts';
import type { Reading } from './readings.ts';

export const nowMs = 100 * 60_000;

export const cpu = (averageUtilization: number): MetricSpec => ({
  type: 'Resource',
  resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization } },
});

export const queue = (target: object): MetricSpec => ({
  type: 'External',
  external: { metric: { name: 'queue' }, target: { type: 'Value', ...target } },
});

export function autoscalerOf(spec: Partial<HorizontalPodAutoscaler['spec']> = {}): HorizontalPodAutoscaler {
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: 'web', namespace: 'default', uid: 'uid-hpa', generation: 3 },
    spec: {
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
      minReplicas: 1,
      maxReplicas: 100,
      metrics: [cpu(50)],
      ...spec,
    },
  };
}

export const scaleOf = (replicas: number, running = replicas): Scale => ({
  apiVersion: 'autoscaling/v1',
  kind: 'Scale',
  metadata: { name: 'web', namespace: 'default' },
  spec: { replicas },
  status: { replicas: running, selector: 'app=web' },
});

/** Returns pods `p0`, `p1`, … that request one CPU each and, by default, have been ready for an hour. */
export function podsOf(count: number, change: (pod: Pod, index: number) => void = () => {}): Pod[] {
  return Array.from({ length: count }, (_, index) => {
    const pod = podOf({ name: `p${index}`, node: 'n', readySinceMs: nowMs - 3600_000 });
    pod.spec!.containers = [{ name: 'main', image: 'i', resources: { requests: { cpu: '1', memory: '1Gi' } } }];
    pod.status!.startTime = timestamp(nowMs - 3600_000);
    change(pod, index);
    return pod;
  });
}

/** Builds a reading from usage in thousandths, by pod index. Undefined means that the pod has no sample. */
export function used(...amounts: (number | undefined)[]): Reading {
  const samples = amounts.flatMap((amount, index) =>
    amount === undefined ? [] : [[`p${index}`, { amount, atMs: nowMs, windowMs: 15_000 }] as const],
  );
  return { samples: new Map(samples) };
}

export function viewOf(replicas: number, given: Partial<AutoscalerView> = {}): AutoscalerView {
  return {
    autoscaler: autoscalerOf(),
    scale: scaleOf(replicas),
    selection: { pods: podsOf(replicas) },
    readings: [],
    past: { recommendations: [], changes: [] },
    nowMs,
    ...given,
  };
}
