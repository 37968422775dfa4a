/** Pure functions that determine which devices a pod requests. */
import type { Container, Pod } from '../../api/generated/types/core-v1.ts';
import { isExtendedResource } from '../../api/meta/extended-resources.ts';
import { toResources } from '../../api/meta/pod-resources.ts';
import type { WantedPod } from '../pod/types.ts';

export function usesClaims({ spec, status }: WantedPod): boolean {
  return (spec.resourceClaims?.length ?? 0) > 0 || status?.extendedResourceClaimStatus !== undefined;
}

/** Whether the scheduler has satisfied the pod's requests for this resource with a ResourceClaim. */
export function isBackedByClaim({ status }: Pod, resource: string): boolean {
  return status?.extendedResourceClaimStatus?.requestMappings.some((one) => one.resourceName === resource) ?? false;
}

/** The container's extended resources that a device plugin may provide, with their counts. */
export function extendedRequests(pod: WantedPod, { resources }: Container): [string, number][] {
  // Requests and limits of extended resources are equal, and a manifest may give only the limits.
  const amounts = Object.entries({ ...resources?.limits, ...resources?.requests });
  const extended = amounts.filter(([name]) => isExtendedResource(name) && !isBackedByClaim(pod, name));
  return [...toResources(Object.fromEntries(extended))].filter(([, count]) => count > 0);
}

/** Returns the device-plugin devices in the pod's status. They are used if the checkpoint has been lost. */
export function reportedDevices({ status }: Pod): { container: string; resource: string; ids: string[] }[] {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.flatMap(({ name: container, allocatedResourcesStatus = [] }) =>
    allocatedResourcesStatus
      .filter(({ name }) => !name.startsWith('claim:'))
      .map(({ name, resources = [] }) => ({ container, resource: name, ids: resources.map((one) => one.resourceID) })),
  );
}

/** Returns the pod's containers in start order. */
export function startOrder({ spec }: WantedPod): Container[] {
  return [...(spec.initContainers ?? []), ...spec.containers];
}

export function mayUseDevices(pod: WantedPod): boolean {
  return usesClaims(pod) || startOrder(pod).some((container) => extendedRequests(pod, container).length > 0);
}
