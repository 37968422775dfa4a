/** Extended resources that a DeviceClass provides: a pod requests `example.com/gpu: 1` and gets a ResourceClaim. */
import type { DeviceClass, ResourceClaim } from '../generated/types/resource-v1.ts';
import { deviceClassResourcePrefix, isExtendedResource } from './extended-resources.ts';

/** Marks the claim that a scheduler has created for the extended resources of a pod. */
export const extendedClaimAnnotation = 'resource.kubernetes.io/extended-resource-claim';

export function canBeDeviceResource(name: string): boolean {
  return isExtendedResource(name) || name.startsWith(deviceClassResourcePrefix);
}

/**
 * Maps each extended resource name to the name of the DeviceClass that provides it, including the implicit resource
 * name that every class has. If several classes declare the same resource name, the newest wins, then the first by
 * name.
 */
export function classesByResource(classes: readonly DeviceClass[]): Map<string, string> {
  const created = ({ metadata }: DeviceClass) => Date.parse(metadata?.creationTimestamp ?? '') || 0;
  const nameOf = ({ metadata }: DeviceClass) => metadata?.name ?? '';
  const winnersLast = classes.toSorted((a, b) => created(a) - created(b) || (nameOf(a) < nameOf(b) ? 1 : -1));
  const found = new Map<string, string>();
  for (const one of winnersLast)
    if (one.spec?.extendedResourceName) found.set(one.spec.extendedResourceName, nameOf(one));
  for (const one of classes) found.set(deviceClassResourcePrefix + nameOf(one), nameOf(one));
  return found;
}

/** Returns the owning pod if the claim was created for a pod's extended resources; otherwise undefined. */
export function extendedClaimOwner({ metadata }: ResourceClaim): { name: string; uid: string } | undefined {
  if (metadata?.annotations?.[extendedClaimAnnotation] !== 'true') return undefined;
  return metadata.ownerReferences?.find(({ controller, kind }) => controller && kind === 'Pod');
}
