/**
 * Computes the replica count from pod usage: `ceil(pods × usage / target)`. Pods that are unready or lack metrics are
 * assigned a usage that dampens the change (Kubernetes, "Horizontal Pod Autoscaling", algorithm details). Pure.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { podCondition } from '../shared/pods.ts';
import type { Sample, Samples } from './readings.ts';

/** For this long after a pod starts, its CPU usage counts only if it has been ready for a whole metric window. */
const cpuInitializationMs = 5 * 60_000;
/** An unready pod is assumed never to have been ready if its readiness last changed within this time of its start. */
const initialReadinessMs = 30_000;
const maxReplicas = 2 ** 31 - 1;

/** How far the usage ratio may deviate from 1 without causing a rescale. */
export interface Tolerance {
  readonly scaleUp: number;
  readonly scaleDown: number;
}

/** Thrown if a metric yields no replica count. The message appears in conditions and events. */
export class MetricError extends Error {
  override readonly name = 'MetricError';
}

export interface PodsView {
  /** The desired replica count in the scale's spec. */
  readonly current: number;
  /** All pods that the target selects. */
  readonly pods: readonly Pod[];
  readonly samples: Samples;
  readonly isCpu: boolean;
  readonly tolerance: Tolerance;
  readonly nowMs: number;
}

/** Amounts in thousandths, by pod name. */
export type Amounts = ReadonlyMap<string, number>;

/** `ratio` is usage divided by target. */
export type Measure<M extends { readonly ratio: number }> = (amounts: Amounts) => M;

/**
 * Computes the replica count from per-pod samples. For a pod without a sample, `missing` gives the assumed usage when
 * the other pods are below the target; when they are above it, zero is assumed.
 *
 * @throws MetricError
 */
export function replicasByPods<M extends { readonly ratio: number }>(
  view: PodsView,
  measure: Measure<M>,
  missing: (pod: string) => number,
): { readonly replicas: number; readonly measured: M } {
  const { current, pods, tolerance } = view;
  if (pods.length === 0) throw new MetricError('no pods returned by selector while calculating replica count');
  const { counted, unready, silent } = sortPods(view);
  if (counted.size === 0) {
    throw new MetricError('did not receive metrics for targeted pods (pods might be unready)');
  }
  const measured = measure(counted);
  const { ratio } = measured;
  const mindsUnready = unready.length > 0 && ratio > 1;
  if (!mindsUnready && silent.length === 0) {
    return { measured, replicas: isWithin(tolerance, ratio) ? current : countOf(ratio * counted.size) };
  }
  const assumed = new Map(counted);
  if (ratio !== 1) for (const pod of silent) assumed.set(pod, ratio < 1 ? missing(pod) : 0);
  if (mindsUnready) for (const pod of unready) assumed.set(pod, 0);
  const { ratio: cautious } = measure(assumed);
  const replicas = countOf(cautious * assumed.size);
  const turns =
    (ratio < 1 && cautious > 1) ||
    (ratio > 1 && cautious < 1) ||
    (cautious < 1 && replicas > current) ||
    (cautious > 1 && replicas < current);
  return { measured, replicas: turns || isWithin(tolerance, cautious) ? current : replicas };
}

/**
 * Computes replicas for a metric that is not per pod. At zero replicas, any positive value yields at least one pod.
 *
 * @throws MetricError
 */
export function replicasByRatio(
  ratio: number,
  { current, pods, tolerance }: Pick<PodsView, 'current' | 'pods' | 'tolerance'>,
): number {
  if (current === 0) return countOf(ratio);
  if (isWithin(tolerance, ratio)) return current;
  if (pods.length === 0) {
    throw new MetricError(
      'unable to calculate ready pods: no pods returned by selector while calculating replica count',
    );
  }
  const ready = pods.filter((pod) => pod.status?.phase === 'Running' && podCondition(pod, 'Ready')?.status === 'True');
  return countOf(ratio * ready.length);
}

/**
 * Returns the number of pods at which each handles at most `share` of the total, or `running` if the current load is
 * within the tolerance.
 */
export function replicasByShare(total: number, share: number, running: number, tolerance: Tolerance): number {
  return isWithin(tolerance, total / (share * running)) ? running : countOf(total / share);
}

function isWithin({ scaleUp, scaleDown }: Tolerance, ratio: number): boolean {
  return 1 - scaleDown <= ratio && ratio <= 1 + scaleUp;
}

function countOf(replicas: number): number {
  return Math.min(maxReplicas, Math.ceil(replicas));
}

interface SortedPods {
  readonly counted: Amounts;
  readonly unready: readonly string[];
  readonly silent: readonly string[];
}

/** Classifies the pods, omitting failed and terminating ones. */
function sortPods({ pods, samples, isCpu, nowMs }: PodsView): SortedPods {
  const counted = new Map<string, number>();
  const unready: string[] = [];
  const silent: string[] = [];
  for (const pod of pods) {
    const name = pod.metadata?.name ?? '';
    const phase = pod.status?.phase;
    if (pod.metadata?.deletionTimestamp !== undefined || phase === 'Failed') continue;
    const sample = samples.get(name);
    if (phase === 'Pending') unready.push(name);
    else if (!sample) silent.push(name);
    else if (isCpu && isStarting(pod, sample, nowMs)) unready.push(name);
    else counted.set(name, sample.amount);
  }
  return { counted, unready, silent };
}

/** Whether the pod is still starting. CPU usage during startup does not reflect its load. */
function isStarting(pod: Pod, { atMs, windowMs }: Sample, nowMs: number): boolean {
  const condition = podCondition(pod, 'Ready');
  const startTime = pod.status?.startTime;
  if (!condition || !startTime) return true;
  const startedMs = Date.parse(startTime);
  const changedMs = Date.parse(condition.lastTransitionTime ?? '') || 0;
  const isUnready = condition.status === 'False';
  if (startedMs + cpuInitializationMs > nowMs) return isUnready || atMs < changedMs + windowMs;
  return isUnready && startedMs + initialReadinessMs > changedMs;
}
