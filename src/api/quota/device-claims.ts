/** Quota usage of ResourceClaims: count, and devices per class and per extended resource name. */
import type { ResourceClaim } from '../generated/types/resource-v1.ts';
import { canBeDeviceResource, extendedClaimOwner } from '../meta/class-resources.ts';
import { deviceClassResourcePrefix } from '../meta/extended-resources.ts';
import type { KubernetesObject } from '../types.ts';
import { type Amounts, growth, one, times } from './amounts.ts';
import type { Evaluator, QuotaContext } from './evaluator.ts';
import { podEvaluator } from './pods.ts';

const countName = 'count/resourceclaims.resource.k8s.io';
const suffix = '.deviceclass.resource.k8s.io/devices';
const requests = 'requests.';
/** The maximum number of devices in a claim. A request for all devices is charged this many. */
const maxDevices = 32;

interface Asked {
  readonly deviceClassName?: string | undefined;
  readonly allocationMode?: string | undefined;
  readonly count?: number | undefined;
}

export const resourceClaimEvaluator: Evaluator = {
  handles: ({ operation, subresource }) => operation === 'CREATE' && subresource === undefined,
  counts: (resource) =>
    resource === countName ||
    resource.endsWith(suffix) ||
    (resource.startsWith(requests) && canBeDeviceResource(resource.slice(requests.length))),
  inScope: () => false,
  usage(object, nowMs, context) {
    const claim = object as unknown as ResourceClaim;
    const devices = new Map<string, number>();
    const add = (name: string, count: number) => devices.set(name, (devices.get(name) ?? 0) + count);
    for (const { exactly, firstAvailable } of claim.spec?.devices?.requests ?? []) {
      if (exactly) add(exactly.deviceClassName, countOf(exactly));
      // Only one alternative will be chosen, so charge each class its largest possible count.
      const alternatives = new Map<string, number>();
      for (const asked of firstAvailable ?? []) {
        const { deviceClassName } = asked;
        alternatives.set(deviceClassName, Math.max(alternatives.get(deviceClassName) ?? 0, countOf(asked)));
      }
      for (const [name, count] of alternatives) add(name, count);
    }
    const byClass = [...devices].map(([name, count]) => [`${name}${suffix}`, times(count)]);
    const extended = growth(byResourceName(devices, context), context ? chargedToPod(claim, nowMs, context) : {});
    return { [countName]: one, ...Object.fromEntries(byClass), ...extended };
  },
};

function byResourceName(devices: ReadonlyMap<string, number>, context: QuotaContext | undefined): Amounts {
  const counts = new Map<string, number>();
  for (const [className, count] of devices) {
    for (const name of [
      deviceClassResourcePrefix + className,
      context?.deviceClass(className)?.spec?.extendedResourceName,
    ])
      if (name) counts.set(name, (counts.get(name) ?? 0) + count);
  }
  return Object.fromEntries([...counts].map(([name, count]) => [requests + name, times(count)]));
}

/**
 * Returns the usage already charged to the pod, so that its extended resource claim is not charged twice. Any user can
 * write the claim's annotation, so only one claim per pod is exempted: the claim that the pod's status names, or the
 * pod's only such claim while the pod is not yet bound to a node.
 */
function chargedToPod(claim: ResourceClaim, nowMs: number, context: QuotaContext): Amounts {
  const owner = extendedClaimOwner(claim);
  const pod = owner && context.pod(owner.name);
  if (!owner || !pod || pod.metadata?.uid !== owner.uid) return {};
  const named = pod.status?.extendedResourceClaimStatus?.resourceClaimName;
  const isRival = (other: ResourceClaim) =>
    other.metadata?.name !== claim.metadata?.name && extendedClaimOwner(other)?.uid === owner.uid;
  const isCovered =
    (named !== undefined && named === claim.metadata?.name) || (!pod.spec?.nodeName && !context.claims().some(isRival));
  return isCovered ? podEvaluator.usage(pod as KubernetesObject, nowMs) : {};
}

function countOf({ allocationMode, count }: Asked): number {
  return allocationMode === 'All' ? maxDevices : (count ?? 1);
}
