/** The Prometheus metrics of the autoscaler controller, with the same names and labels as in Kubernetes. */
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import { metrics } from '../../lib/metrics/registry.ts';

const prefix = 'horizontal_pod_autoscaler_controller_';
const labels = ['action', 'error'];
/** The bucket bounds, which double from a millisecond to about 16 seconds. */
const buckets = Array.from({ length: 15 }, (_, power) => 0.001 * 2 ** power);

const passes = metrics.counter({
  name: `${prefix}reconciliations_total`,
  help: 'Number of autoscaler reconciliations, by action and error.',
  labels,
});
const passDurations = metrics.histogram({
  name: `${prefix}reconciliation_duration_seconds`,
  help: 'Duration of one autoscaler reconciliation.',
  labels,
  buckets,
});
const computations = metrics.counter({
  name: `${prefix}metric_computation_total`,
  help: 'Number of replica counts computed from a single metric.',
  labels: [...labels, 'metric_type'],
});
const computationDurations = metrics.histogram({
  name: `${prefix}metric_computation_duration_seconds`,
  help: "Time to read an autoscaler's metrics and compute the replica count, observed once per metric.",
  labels: [...labels, 'metric_type'],
  buckets,
});

/**
 * `none`: no failure. `spec`: the target's selector is missing, invalid or ambiguous. `internal`: any other failure.
 */
export type ErrorLabel = 'none' | 'spec' | 'internal';

export interface Outcome {
  /** The change in replicas that was applied or, for a single metric, recommended. Negative for a scale-down. */
  readonly by: number;
  readonly error: ErrorLabel;
  /** When the evaluation started, as a `performance.now()` value. */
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

/** `type` is the metric's type, such as `Resource`. */
export function observeMetric(type: string, outcome: Outcome): void {
  computations.with(...labelsOf(outcome), type).add();
  computationDurations.with(...labelsOf(outcome), type).observe(secondsSince(outcome.startedMs));
}

/** Registers gauges for the autoscalers that `list` returns. */
export function tellAutoscalers(list: () => readonly HorizontalPodAutoscaler[], signal?: AbortSignal): void {
  metrics.sampled(
    { name: `${prefix}num_horizontal_pod_autoscalers`, help: 'Number of managed autoscalers.', type: 'gauge' },
    () => [[[], list().length]],
    signal,
  );
  metrics.sampled(
    {
      name: `${prefix}desired_replicas`,
      help: 'Desired replica count of an autoscaler.',
      labels: ['namespace', 'hpa_name'],
      type: 'gauge',
    },
    () => list().map(({ metadata, status }) => [[metadata!.namespace!, metadata!.name!], status?.desiredReplicas ?? 0]),
    signal,
  );
}
