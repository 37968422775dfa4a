/**
 * Resource amounts as plain numbers, so that the scheduler and agents compare them without parsing: cpu in millicores,
 * everything else in its base unit (bytes or count). The total of a pod's containers follows KEP-753: the larger of (a)
 * all regular containers and sidecars together and (b) each init container together with the sidecars started before
 * it.
 */
import type { PodSpec } from '../generated/types/core-v1.ts';
import { milliValue, parseQuantity, unitValue } from './quantity.ts';

export type Resources = ReadonlyMap<string, number>;

export function toResources(list: Record<string, string | number> | undefined): Map<string, number> {
  const result = new Map<string, number>();
  for (const [name, value] of Object.entries(list ?? {})) result.set(name, toAmount(name, String(value)));
  return result;
}

function toAmount(name: string, text: string): number {
  const quantity = parseQuantity(text);
  return name === 'cpu' ? milliValue(quantity) : unitValue(quantity);
}

/** Returns the pod's effective requests: those of its containers or the pod-level ones, plus the overhead. */
export function podRequests(spec: PodSpec): Resources {
  return podTotal(spec, 'requests');
}

/** Returns the pod's effective limits, for the resources that have any limit. */
export function podLimits(spec: PodSpec): Resources {
  return podTotal(spec, 'limits');
}

/** Whether Kubernetes allows the resource in a pod's `spec.resources`. */
export function isPodLevelResource(name: string): boolean {
  return name === 'cpu' || name === 'memory' || name.startsWith('hugepages-');
}

function podTotal(spec: PodSpec, list: 'requests' | 'limits'): Resources {
  const sidecars = new Map<string, number>();
  const largestInit = new Map<string, number>();
  for (const container of spec.initContainers ?? []) {
    const amounts = toResources(container.resources?.[list]);
    if (container.restartPolicy === 'Always') {
      add(sidecars, amounts);
      raise(largestInit, sidecars);
    } else {
      const together = new Map(sidecars);
      add(together, amounts);
      raise(largestInit, together);
    }
  }
  const result = new Map(sidecars);
  for (const container of spec.containers) add(result, toResources(container.resources?.[list]));
  raise(result, largestInit);
  // A pod-level amount of CPU, memory or huge pages replaces the containers' total. For any other resource, the larger
  // of the two counts.
  for (const [name, amount] of toResources(spec.resources?.[list]))
    result.set(name, isPodLevelResource(name) ? amount : Math.max(amount, result.get(name) ?? 0));
  const overhead = toResources(spec.overhead);
  if (list === 'requests') add(result, overhead);
  else for (const [name, amount] of overhead) if (result.has(name)) result.set(name, result.get(name)! + amount);
  return result;
}

export function add(into: Map<string, number>, amounts: Resources): void {
  for (const [name, amount] of amounts) into.set(name, (into.get(name) ?? 0) + amount);
}

export function subtract(from: Map<string, number>, amounts: Resources): void {
  for (const [name, amount] of amounts) from.set(name, (from.get(name) ?? 0) - amount);
}

function raise(into: Map<string, number>, amounts: Resources): void {
  for (const [name, amount] of amounts) into.set(name, Math.max(into.get(name) ?? 0, amount));
}
