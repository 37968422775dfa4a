/** Pure functions for the device-related parts of a pod's status. */
import type { ContainerStatus, PodStatus } from '../../api/generated/types/core-v1.ts';
import type { WantedPod } from '../pod/types.ts';
import { startOrder } from './requests.ts';
import type { PodDevices } from './types.ts';

/**
 * Adds the health of each container's devices to the status. After the devices are released, their last health is kept,
 * because it may explain why the pod failed.
 */
export function withDeviceHealth(
  status: PodStatus,
  previous: PodStatus | undefined,
  pod: WantedPod,
  devices: Pick<PodDevices, 'holds' | 'healthOf'>,
): PodStatus {
  const holds = devices.holds(pod.metadata.uid);
  const before = [...(previous?.initContainerStatuses ?? []), ...(previous?.containerStatuses ?? [])];
  if (!holds && !before.some(({ allocatedResourcesStatus }) => allocatedResourcesStatus)) return status;
  const add = (one: ContainerStatus): ContainerStatus => {
    const container = startOrder(pod).find(({ name }) => name === one.name);
    const health =
      holds && container
        ? devices.healthOf(pod, container)
        : before.find(({ name }) => name === one.name)?.allocatedResourcesStatus;
    return health?.length ? { ...one, allocatedResourcesStatus: health } : one;
  };
  const { initContainerStatuses, containerStatuses } = status;
  return {
    ...status,
    ...(initContainerStatuses && { initContainerStatuses: initContainerStatuses.map(add) }),
    ...(containerStatuses && { containerStatuses: containerStatuses.map(add) }),
  };
}

/**
 * The status to report while the pod holds devices. A terminal phase is withheld, because the control plane gives the
 * devices of a finished pod to other pods. `shownPhase` is the phase that was reported last.
 */
export function whileHoldingDevices(status: PodStatus, shownPhase = 'Pending'): PodStatus {
  if (status.phase !== 'Succeeded' && status.phase !== 'Failed') return status;
  return { ...status, phase: shownPhase };
}
