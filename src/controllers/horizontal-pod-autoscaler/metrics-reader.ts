/**
 * Reads metrics for one evaluation pass over the autoscalers. Identical queries share one request, and resource usage
 * is queried once per namespace.
 */

import type { HorizontalPodAutoscaler, MetricSpec } from '../../api/generated/types/autoscaling-v2.ts';
import type { LabelSelector } from '../../api/generated/types/meta-v1.ts';
import { formatLabelSelector, fromLabelSelector } from '../../api/meta/label-selector.ts';
import { milliValue, parseQuantity } from '../../api/meta/quantity.ts';
import { qualifiedResource } from '../../api/status.ts';
import type { GroupVersionResource } from '../../api/types.ts';
import { parseDurationMs } from '../../lib/duration.ts';
import type { MetricsApi, MetricValue, MetricValueList, PodMetrics } from './metrics-api.ts';
import type { Reading, Sample } from './readings.ts';

const customGroup = 'custom.metrics.k8s.io';
const externalGroup = 'external.metrics.k8s.io';
/** The window of a custom metric that does not specify one. */
const defaultWindowSeconds = 60;

/**
 * Returns the resource that serves a kind.
 *
 * @throws Error if the kind is not served
 */
export type FindResource = (apiVersion: string | undefined, kind: string) => GroupVersionResource;

export class MetricsReader {
  readonly #api: MetricsApi;
  readonly #resourceOf: FindResource;
  readonly #answers = new Map<string, Promise<unknown>>();

  constructor(api: MetricsApi, resourceOf: FindResource) {
    this.#api = api;
    this.#resourceOf = resourceOf;
  }

  /**
   * Reads one metric of an autoscaler. `selector` selects the target's pods, and is used only for metrics of type
   * `Pods`. Never rejects: a failure is returned as a `problem`.
   */
  async read({ metadata }: HorizontalPodAutoscaler, metric: MetricSpec, selector: string): Promise<Reading> {
    const namespace = metadata?.namespace ?? '';
    const { resource, containerResource, pods, object, external } = metric;
    if (resource) return this.#usage(namespace, resource.name, undefined);
    if (containerResource) return this.#usage(namespace, containerResource.name, containerResource.container);
    const under = `namespaces/${encodeURIComponent(namespace)}`;
    return problemOf(pods || object ? 'custom' : 'external', async () => {
      if (pods) {
        const { name } = pods.metric;
        const query = { labelSelector: selector, metricLabelSelector: textOf(pods.metric.selector) };
        const values = await this.#values(customGroup, `${under}/pods/*/${encodeURIComponent(name)}`, query);
        return { samples: new Map(values.map((value) => [value.describedObject?.name ?? '', sampleOf(value)])) };
      }
      if (object) {
        const { name, selector: chosen } = object.metric;
        const path = this.#pathOf(object.describedObject);
        const values = await this.#values(customGroup, `${under}/${path}/${encodeURIComponent(name)}`, {
          metricLabelSelector: textOf(chosen),
        });
        if (values.length > 1) throw new Error(`the response has ${values.length} values for one object`);
        return { total: amountOf(values[0]!) };
      }
      const { name = '', selector: chosen } = external?.metric ?? {};
      const values = await this.#values(externalGroup, `${under}/${encodeURIComponent(name)}`, {
        labelSelector: textOf(chosen),
      });
      return { total: values.reduce((sum, value) => sum + amountOf(value), 0) };
    });
  }

  /**
   * Returns the object's path in the custom metrics API.
   *
   * @throws Error if its kind is not served
   */
  #pathOf({
    apiVersion,
    kind,
    name,
  }: {
    readonly apiVersion?: string | undefined;
    kind: string;
    name: string;
  }): string {
    // A Namespace reference always means the autoscaler's own namespace.
    if (kind === 'Namespace' && !apiVersion?.includes('/')) return 'metrics';
    return `${qualifiedResource(this.#resourceOf(apiVersion, kind))}/${encodeURIComponent(name)}`;
  }

  #usage(namespace: string, resource: string, container: string | undefined): Promise<Reading> {
    return problemOf('resource', () =>
      this.#once(`usage ${namespace} ${resource} ${container ?? ''}`, async () => {
        const all = await this.#once(`usage ${namespace}`, () => this.#api.podMetrics(namespace));
        if (all.length === 0) throw new NothingReturned();
        const samples = new Map<string, Sample>();
        for (const pod of all) {
          const amount = usageOf(pod, resource, container);
          if (amount === undefined) continue;
          const { timestamp = '', window = '' } = pod;
          samples.set(pod.metadata?.name ?? '', { amount, atMs: Date.parse(timestamp), windowMs: durationMs(window) });
        }
        return { samples };
      }),
    );
  }

  async #values(group: string, path: string, query: Record<string, string>): Promise<readonly MetricValue[]> {
    const given = Object.entries(query).filter(([, value]) => value !== '');
    const whole = given.length > 0 ? `${path}?${new URLSearchParams(given)}` : path;
    const list = (await this.#once(`${group}/${whole}`, () => this.#api.get(group, whole))) as MetricValueList;
    if (!list.items?.length) throw new NothingReturned();
    return list.items;
  }

  #once<R>(key: string, ask: () => Promise<R>): Promise<R> {
    const known = this.#answers.get(key) as Promise<R> | undefined;
    if (known) return known;
    const answer = ask();
    this.#answers.set(key, answer);
    return answer;
  }
}

class NothingReturned extends Error {}

async function problemOf(api: 'resource' | 'custom' | 'external', read: () => Promise<Reading>): Promise<Reading> {
  try {
    return await read();
  } catch (error) {
    if (error instanceof NothingReturned) return { problem: `no metrics returned from ${api} metrics API` };
    const why = error instanceof Error ? error.message : String(error);
    return { problem: `unable to fetch metrics from ${api} metrics API: ${why}` };
  }
}

/** Returns the summed usage in thousandths, or undefined unless every requested container has a measurement. */
function usageOf({ containers = [] }: PodMetrics, resource: string, container: string | undefined): number | undefined {
  const counted = container === undefined ? containers : containers.filter(({ name }) => name === container);
  let sum = 0;
  for (const { usage } of counted) {
    const text = usage?.[resource];
    if (text === undefined) return undefined;
    sum += milliValue(parseQuantity(text));
  }
  return counted.length > 0 ? sum : undefined;
}

function sampleOf(value: MetricValue): Sample {
  const windowMs = (value.windowSeconds ?? defaultWindowSeconds) * 1_000;
  return { amount: amountOf(value), atMs: Date.parse(value.timestamp ?? ''), windowMs };
}

function amountOf({ value }: MetricValue): number {
  return milliValue(parseQuantity(String(value ?? '0')));
}

function textOf(selector: LabelSelector | undefined): string {
  return formatLabelSelector(fromLabelSelector(selector) ?? []);
}

/** Parses a Go duration such as `1m30s` or `17.84s`. An invalid one counts as 0. */
function durationMs(text: string): number {
  return parseDurationMs(text) ?? 0;
}
