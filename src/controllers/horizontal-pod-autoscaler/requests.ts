/** Computes the resource requests of pods, in thousandths. Utilization is measured against them. */
import type { Container, Pod } from '../../api/generated/types/core-v1.ts';
import { podRequests } from '../../api/meta/pod-resources.ts';
import { milliValue, parseQuantity } from '../../api/meta/quantity.ts';
import { type Amounts, MetricError } from './replicas.ts';

/**
 * Returns the requests by pod name, for only `container` if given.
 *
 * @throws MetricError if a request is missing
 */
export function requestsOf(pods: readonly Pod[], resource: string, container: string | undefined): Amounts {
  return new Map(pods.map((pod) => [pod.metadata?.name ?? '', requestOf(pod, resource, container)]));
}

function requestOf(pod: Pod, resource: string, container: string | undefined): number {
  const { spec, metadata } = pod;
  if (container === undefined && Object.keys(spec?.resources?.requests ?? {}).length > 0) {
    const amount = podRequests(spec!).get(resource);
    if (amount === undefined) {
      throw new MetricError(`missing pod-level request for ${resource} in Pod ${metadata?.name}`);
    }
    return resource === 'cpu' ? amount : amount * 1_000;
  }
  const sidecars = (spec?.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const all = [...(spec?.containers ?? []), ...sidecars];
  const counted = container === undefined ? all : all.filter(({ name }) => name === container);
  if (counted.length === 0 && container !== undefined) {
    throw new MetricError(`container ${container} not found in Pod ${metadata?.name}`);
  }
  return counted.reduce((sum, one) => sum + containerRequest(one, resource, pod), 0);
}

function containerRequest({ name, resources }: Container, resource: string, { metadata }: Pod): number {
  const text = resources?.requests?.[resource];
  if (text === undefined) {
    throw new MetricError(`missing request for ${resource} in container ${name} of Pod ${metadata?.name}`);
  }
  return milliValue(parseQuantity(String(text)));
}
