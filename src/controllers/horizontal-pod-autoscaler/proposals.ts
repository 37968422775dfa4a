/**
 * Computes one metric's recommendation and status. The texts match Kubernetes, because users and tools rely on them.
 * Pure.
 */

import type { Quantity } from '../../api/generated/types/apimachinery.ts';
import type {
  HorizontalPodAutoscaler,
  MetricSpec,
  MetricStatus,
  MetricTarget,
  MetricValueStatus,
} from '../../api/generated/types/autoscaling-v2.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { LabelSelector } from '../../api/generated/types/meta-v1.ts';
import { formatQuantity, milliValue, parseQuantity, type QuantityFormat } from '../../api/meta/quantity.ts';
import type { Reading, Samples } from './readings.ts';
import {
  type Amounts,
  MetricError,
  type PodsView,
  replicasByPods,
  replicasByRatio,
  replicasByShare,
  type Tolerance,
} from './replicas.ts';
import { requestsOf } from './requests.ts';

export interface Proposal {
  readonly replicas: number;
  /** A description of the metric, for use in messages. */
  readonly name: string;
  readonly status: MetricStatus;
}

export interface Refusal {
  readonly reason: string;
  readonly message: string;
  /** `message`, prefixed with the attempted operation. */
  readonly error: string;
}

export interface TargetView {
  readonly autoscaler: HorizontalPodAutoscaler;
  /** The desired replica count in the scale's spec. */
  readonly current: number;
  /** The actual replica count in the scale's status. */
  readonly running: number;
  /** All pods that the target selects. */
  readonly pods: readonly Pod[];
  readonly nowMs: number;
}

const defaultTolerance = 0.1;

export function propose(metric: MetricSpec, reading: Reading, view: TargetView): Proposal | Refusal {
  const { type, resource, containerResource, pods, object, external } = metric;
  if (type === 'Resource' && resource) {
    const { name } = resource;
    return refusing('FailedGetResourceMetric', `failed to get ${name} resource metric value`, () => {
      const { replicas, current, ...of } = byResource(name, undefined, resource.target, reading, view);
      return { replicas, name: of.name, status: { type, resource: { name, current } } };
    });
  }
  if (type === 'ContainerResource' && containerResource) {
    const { name, container, target } = containerResource;
    return refusing('FailedGetContainerResourceMetric', `failed to get ${container} container metric value`, () => {
      const { replicas, current, ...of } = byResource(name, container, target, reading, view);
      return { replicas, name: of.name, status: { type, containerResource: { name, container, current } } };
    });
  }
  if (type === 'Pods' && pods) {
    return refusing('FailedGetPodsMetric', 'failed to get pods metric value', () => {
      const { name } = pods.metric;
      const samples = samplesOf(reading, `unable to get metric ${name}`);
      const { replicas, average } = byAverage(samples, milliOf(pods.target.averageValue), false, view);
      const current = { averageValue: textOf(average) };
      return { replicas, name: `pods metric ${name}`, status: { type, pods: { metric: pods.metric, current } } };
    });
  }
  if (type === 'Object' && object) {
    return refusing('FailedGetObjectMetric', 'failed to get object metric value', () => {
      const { metric: identifier, describedObject, target } = object;
      const { kind, name } = describedObject;
      const where = ` on ${kind} ${view.autoscaler.metadata?.namespace}/${name}`;
      const total = totalOf(reading, `unable to get metric ${identifier.name}`, where);
      const isShared = target.type === 'AverageValue';
      const { replicas, current } = byTotal(total, isShared ? { averageValue: target.averageValue } : target, view);
      const said = isShared ? externalName(identifier) : `${kind} metric ${identifier.name}`;
      return { replicas, name: said, status: { type, object: { describedObject, metric: identifier, current } } };
    });
  }
  if (type === 'External' && external) {
    const { metric: identifier, target } = external;
    const { name, selector } = identifier;
    return refusing('FailedGetExternalMetric', `failed to get ${name} external metric value`, () => {
      const path = `${view.autoscaler.metadata?.namespace}/${name}/${selectorText(selector)}`;
      const total = totalOf(reading, `unable to get external metric ${path}`);
      const { replicas, current } = byTotal(total, target, view);
      return { replicas, name: externalName(identifier), status: { type, external: { metric: identifier, current } } };
    });
  }
  return refusing('InvalidMetricSourceType', '', () => {
    throw new MetricError(`unknown metric source type "${type}"`);
  });
}

function refusing(reason: string, attempted: string, run: () => Proposal): Proposal | Refusal {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof MetricError)) throw error;
    const { message } = error;
    return { reason, message, error: attempted === '' ? message : `${attempted}: ${message}` };
  }
}

interface ByResource {
  readonly replicas: number;
  readonly name: string;
  readonly current: MetricValueStatus;
}

/**
 * Computes the recommendation for a resource metric, such as CPU or memory.
 *
 * @throws MetricError
 */
function byResource(
  resource: string,
  container: string | undefined,
  { averageValue, averageUtilization }: MetricTarget,
  reading: Reading,
  view: TargetView,
): ByResource {
  const isCpu = resource === 'cpu';
  const format = resource === 'memory' ? 'binarySI' : 'decimalSI';
  const unread = `unable to get metrics for resource ${resource}`;
  if (averageValue !== undefined) {
    return explained(`failed to get ${resource} usage`, () => {
      const { replicas, average } = byAverage(samplesOf(reading, unread), milliOf(averageValue), isCpu, view);
      return { replicas, name: `${resource} resource`, current: { averageValue: textOf(average, format) } };
    });
  }
  if (averageUtilization === undefined) {
    throw new MetricError(
      'invalid resource metric source: neither an average utilization target nor an average value (usage) target was set',
    );
  }
  return explained(`failed to get ${resource} utilization`, () => {
    const samples = samplesOf(reading, unread);
    let requests: Amounts | undefined;
    const requested = () => {
      requests ??= requestsOf(view.pods, resource, container);
      return requests;
    };
    const { replicas, measured } = replicasByPods(
      podsView(view, samples, isCpu),
      (amounts) => utilization(amounts, requested(), averageUtilization),
      (pod) => Math.trunc(((requested().get(pod) ?? 0) * Math.max(100, averageUtilization)) / 100),
    );
    const kind = container === undefined ? 'resource' : 'container resource';
    return {
      replicas,
      name: `${resource} ${kind} utilization (percentage of request)`,
      current: { averageUtilization: measured.percent, averageValue: textOf(measured.average, format) },
    };
  });
}

/**
 * Returns the usage as a percentage of the requests, its ratio to `target`, and the average usage per pod.
 *
 * @throws MetricError
 */
function utilization(amounts: Amounts, requests: Amounts, target: number) {
  let used = 0;
  let requested = 0;
  for (const [pod, amount] of amounts) {
    used += amount;
    requested += requests.get(pod) ?? 0;
  }
  if (requested === 0) throw new MetricError('no metrics returned matched known pods');
  const percent = Math.trunc((used * 100) / requested);
  return { ratio: percent / target, percent, average: Math.trunc(used / amounts.size) };
}

/**
 * Computes the recommendation from the average value per pod.
 *
 * @throws MetricError
 */
function byAverage(samples: Samples, target: number, isCpu: boolean, view: TargetView) {
  const { replicas, measured } = replicasByPods(
    podsView(view, samples, isCpu),
    (amounts) => {
      const average = Math.trunc([...amounts.values()].reduce((sum, amount) => sum + amount, 0) / amounts.size);
      return { ratio: average / target, average };
    },
    () => target,
  );
  return { replicas, average: measured.average };
}

/**
 * Computes the recommendation from a single value for the whole target, compared either per pod (`averageValue`) or as
 * a total (`value`).
 *
 * @throws MetricError
 */
function byTotal(total: number, { value, averageValue }: Partial<MetricTarget>, view: TargetView) {
  const { running, current, pods } = view;
  const tolerance = toleranceOf(view.autoscaler);
  if (averageValue !== undefined) {
    const replicas = replicasByShare(total, milliOf(averageValue), running, tolerance);
    return { replicas, current: { averageValue: textOf(Math.ceil(total / Math.max(1, running))) } };
  }
  if (value === undefined) {
    throw new MetricError('invalid metric source: neither a value target nor an average value target was set');
  }
  const replicas = replicasByRatio(total / milliOf(value), { current, pods, tolerance });
  return { replicas, current: { value: textOf(total) } };
}

function podsView({ current, pods, nowMs, autoscaler }: TargetView, samples: Samples, isCpu: boolean): PodsView {
  return { current, pods, samples, isCpu, nowMs, tolerance: toleranceOf(autoscaler) };
}

function toleranceOf({ spec }: HorizontalPodAutoscaler): Tolerance {
  const of = (text: Quantity | undefined) => (text === undefined ? defaultTolerance : milliOf(text) / 1_000);
  const { scaleUp, scaleDown } = spec?.behavior ?? {};
  return { scaleUp: of(scaleUp?.tolerance), scaleDown: of(scaleDown?.tolerance) };
}

/**
 * Returns the reading's per-pod samples.
 *
 * @throws MetricError if it has none
 */
function samplesOf(reading: Reading, attempted: string): Samples {
  if ('samples' in reading) return reading.samples;
  throw new MetricError(`${attempted}: ${'problem' in reading ? reading.problem : 'the metric has no per-pod values'}`);
}

/**
 * Returns the reading's total.
 *
 * @throws MetricError if it has none
 */
function totalOf(reading: Reading, attempted: string, where = ''): number {
  if ('total' in reading) return reading.total;
  throw new MetricError(
    `${attempted}: ${'problem' in reading ? reading.problem : 'the metric has per-pod values instead of a total'}${where}`,
  );
}

/** Calls `run`, and prefixes the message of any MetricError that it throws with `attempted`. */
function explained<R>(attempted: string, run: () => R): R {
  try {
    return run();
  } catch (error) {
    if (error instanceof MetricError) throw new MetricError(`${attempted}: ${error.message}`);
    throw error;
  }
}

function milliOf(quantity: Quantity | undefined): number {
  return milliValue(parseQuantity(String(quantity ?? '0')));
}

function textOf(milli: number, format: QuantityFormat = 'decimalSI'): string {
  return formatQuantity({ nanos: BigInt(Math.trunc(milli)) * 1_000_000n, format });
}

function externalName({ name, selector }: { readonly name: string; readonly selector?: LabelSelector | undefined }) {
  return `external metric ${name}(${selectorText(selector)})`;
}

/** Formats the selector as Go prints it, so that events match those of Kubernetes. */
function selectorText(selector: LabelSelector | undefined): string {
  if (!selector) return 'nil';
  const labels = Object.entries(selector.matchLabels ?? {}).sort(([a], [b]) => (a < b ? -1 : 1));
  const matchLabels = labels.map(([key, value]) => `${key}: ${value},`).join('');
  const expressions = (selector.matchExpressions ?? []).map(
    ({ key, operator, values = [] }) =>
      `LabelSelectorRequirement{Key:${key},Operator:${operator},Values:[${values.join(' ')}],},`,
  );
  return `&LabelSelector{MatchLabels:map[string]string{${matchLabels}},MatchExpressions:[]LabelSelectorRequirement{${expressions.join('')}},}`;
}
