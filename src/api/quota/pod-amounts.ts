/**
 * Returns a pod's total requests or limits as exact quantities that keep their notation. Follows the rules of
 * `pod-resources.ts`.
 */

import type { Pod, PodSpec, ResourceRequirements } from '../generated/types/core-v1.ts';
import { isPodLevelResource } from '../meta/pod-resources.ts';
import { parseQuantity } from '../meta/quantity.ts';
import { type Amounts, add, larger, parseAmounts } from './amounts.ts';

export function podAmounts({ spec, status }: Pod, list: 'requests' | 'limits'): Amounts {
  if (!spec) return {};
  // During a resize, the larger of a regular container's actual and desired amounts counts.
  const given = new Map((status?.containerStatuses ?? []).map(({ name, resources }) => [name, resources?.[list]]));
  let running: Amounts = {};
  let largestInit: Amounts = {};
  for (const { restartPolicy, resources } of spec.initContainers ?? []) {
    const own = parseAmounts(resources?.[list]);
    const together = add(running, own);
    if (restartPolicy === 'Always') running = together;
    largestInit = larger(largestInit, together);
  }
  for (const { name, resources } of spec.containers) {
    running = add(running, larger(parseAmounts(resources?.[list]), parseAmounts(given.get(name))));
  }
  return withWhole(spec, list, larger(running, largestInit));
}

/**
 * Applies pod-level resources and the overhead to the containers' `amounts`. A pod-level limit replaces the containers'
 * sum if `isSharedLimit` holds. Otherwise the larger amount counts, because the API only warns about pod-level
 * resources that do not cover the containers.
 */
function withWhole(spec: PodSpec, list: 'requests' | 'limits', amounts: Amounts): Amounts {
  const podLevel = parseAmounts(spec.resources?.[list]);
  const shared = list === 'limits' ? Object.entries(podLevel).filter(([name]) => isSharedLimit(spec, name)) : [];
  const whole = { ...larger(amounts, podLevel), ...Object.fromEntries(shared) };
  const overhead = parseAmounts(spec.overhead);
  if (list === 'requests') return add(whole, overhead);
  const limited = Object.entries(overhead).filter(([name]) => Object.hasOwn(whole, name));
  return add(whole, Object.fromEntries(limited));
}

/**
 * Whether the pod has a pod-level limit for the resource that no regular container's limit exceeds. A limit of 0 means
 * unlimited, so it does not count.
 */
function isSharedLimit({ resources, containers }: PodSpec, name: string): boolean {
  const limit = limitOf(resources, name);
  return isPodLevelResource(name) && limit > 0n && containers.every((one) => limitOf(one.resources, name) <= limit);
}

function limitOf(resources: ResourceRequirements | undefined, name: string): bigint {
  return parseQuantity(String(resources?.limits?.[name] ?? 0)).nanos;
}
