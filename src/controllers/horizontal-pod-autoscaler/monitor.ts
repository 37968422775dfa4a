/** Metrics of the autoscaler, under the names and labels that Kubernetes' has. */
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import { metrics } from '../../lib/metrics/registry.ts';

const prefix = 'horizontal_pod_autoscaler_controller_';
const labels = ['action', 'error'];
/** From a millisecond to 16 seconds. */
const buckets = Array.from({ length: 15 }, (_, power) => 0.001 * 2 ** power);

const passes = metrics.counter({
  name: `${prefix}reconciliations_total`,
  help: 'Looks at an autoscaler, by what came of them.',
  labels,
});
const passDurations = metrics.histogram({
  name: `${prefix}reconciliation_duration_seconds`,
  help: 'Time of one look at an autoscaler.',
  labels,
  buckets,
});
const computations = metrics.counter({
  name: `${prefix}metric_computation_total`,
  help: 'Sizes that were computed from one metric.',
  labels: [...labels, 'metric_type'],
});
const computationDurations = metrics.histogram({
  name: `${prefix}metric_computation_duration_seconds`,
  help: 'Time to get one metric and compute a size from it.',
  labels: [...labels, 'metric_type'],
  buckets,
});

/** `spec`: what the autoscaler asks for is not possible; `internal`: something else went wrong. */
export type ErrorLabel = 'none' | 'spec' | 'internal';

export interface Outcome {
  /** Replicas more, or less. */
  readonly by: number;
  readonly error: ErrorLabel;
  /** By `performance.now()`. */
  readonly startedMs: number;
}

const labelsOf = ({ by, error }: Outcome): [string, string] => {
  const action = by > 0 ? 'scale_up' : by < 0 ? 'scale_down' : 'none';
  return [error === 'none' ? action : 'none', error];
};
const secondsSince = (startedMs: number) => (performance.now() - startedMs) / 1_000;

export function observePass(outcome: Outcome): void {
  passes.with(...labelsOf(outcome)).add();
  passDurations.with(...labelsOf(outcome)).observe(secondsSince(outcome.startedMs));
}

/** `type`: of the metric, such as `Resource`. */
export function observeMetric(type: string, outcome: Outcome): void {
  computations.with(...labelsOf(outcome), type).add();
  computationDurations.with(...labelsOf(outcome), type).observe(secondsSince(outcome.startedMs));
}

/** `list`: those that are looked after at the moment. */
export function tellAutoscalers(list: () => readonly HorizontalPodAutoscaler[], signal?: AbortSignal): void {
  metrics.sampled(
    { name: `${prefix}num_horizontal_pod_autoscalers`, help: 'Autoscalers that are looked after.', type: 'gauge' },
    () => [[[], list().length]],
    signal,
  );
  metrics.sampled(
    {
      name: `${prefix}desired_replicas`,
      help: 'The size that an autoscaler wants.',
      labels: ['namespace', 'hpa_name'],
      type: 'gauge',
    },
    () => list().map(({ metadata, status }) => [[metadata!.namespace!, metadata!.name!], status?.desiredReplicas ?? 0]),
    signal,
  );
}
