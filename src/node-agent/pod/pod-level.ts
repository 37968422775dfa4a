/** Computes the pod-level `allocatedResources` and `resources` in a pod's status. Both include the overhead. Pure. */
import type { PodStatus, ResourceRequirements } from '../../api/generated/types/core-v1.ts';
import { podLimits, podRequests, type Resources, toResources } from '../../api/meta/pod-resources.ts';
import { canonicalQuantity } from '../../api/meta/quantity.ts';
import type { WantedPod } from './types.ts';

type Amounts = Record<string, string | number>;

/**
 * Returns the pod-level resource fields of the status. The first argument is the pod with its allocated resources.
 * `actual` holds the pod-level resources applied to its cgroup.
 */
export function podLevelStatus(
  { spec }: WantedPod,
  actual: ResourceRequirements | undefined,
): Pick<PodStatus, 'allocatedResources' | 'resources'> {
  const applied = actual ? { ...spec, resources: actual } : spec;
  const containers = [...(spec.initContainers ?? []), ...spec.containers];
  const isLimited = ([name]: [string, number]) =>
    applied.resources?.limits?.[name] !== undefined ||
    containers.every(({ resources }) => resources?.limits?.[name] !== undefined);
  const allocatedResources = quantities(podRequests(spec));
  const requests = quantities(podRequests(applied));
  const limits = quantities(new Map([...podLimits(applied)].filter(isLimited)));
  return {
    ...(allocatedResources && { allocatedResources }),
    ...((requests || limits) && { resources: { ...(requests && { requests }), ...(limits && { limits }) } }),
  };
}

/**
 * Returns the pod-level resources that were last reported as allocated, or as actual. Limits are reported only as
 * actual. If the status lacks them, as one from an older agent does, the spec's values are returned.
 */
export function reportedPodLevel({ spec, status }: WantedPod, which: 'allocated' | 'actual'): ResourceRequirements {
  const { resources: wanted = {}, overhead } = spec;
  if (!status?.resources) return wanted;
  const requests = (which === 'allocated' ? status.allocatedResources : undefined) ?? status.resources.requests;
  const restore = (asked: Amounts, reported: Amounts | undefined) => {
    const [totals, extra] = [toResources(reported), toResources(overhead)];
    const amounts: Amounts = {};
    for (const [name, amount] of toResources(asked)) {
      const own = (totals.get(name) ?? 0) - (extra.get(name) ?? 0);
      if (own === amount || (name !== 'cpu' && name !== 'memory')) amounts[name] = asked[name]!;
      else if (own > 0) amounts[name] = quantity(name, own);
    }
    return amounts;
  };
  return {
    ...(wanted.requests && { requests: restore(wanted.requests, requests) }),
    ...(wanted.limits && { limits: restore(wanted.limits, status.resources.limits) }),
  };
}

function quantities(amounts: Resources): Amounts | undefined {
  if (amounts.size === 0) return undefined;
  return Object.fromEntries([...amounts].map(([name, amount]) => [name, quantity(name, amount)]));
}

function quantity(name: string, amount: number): string {
  if (name === 'cpu') return canonicalQuantity(`${amount}m`);
  const isBinary = !name.includes('/') && amount % 1024 === 0 && amount % 1_000_000 !== 0;
  return canonicalQuantity(isBinary ? `${amount / 1024}Ki` : String(amount));
}
