/**
 * Adapts pods for older agents that do not project certificates. Such an agent skips clusterTrustBundle and
 * podCertificate sources, and would start the pod without their files. Pure.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { projectsCertificates } from '../../api/meta/pod-projections.ts';

/**
 * Returns the pod with each volume that projects certificates reduced to its name. An older agent then keeps the pod
 * Pending with a FailedMount event, and still confirms its deletion. A pod that has already started is unchanged, so
 * that an upgrade does not disturb it.
 */
export function forOlderAgent(pod: Pod): Pod {
  const { spec } = pod;
  if (!spec?.volumes?.some(projectsCertificates) || hasStarted(pod)) return pod;
  const volumes = spec.volumes.map((volume) => (projectsCertificates(volume) ? { name: volume.name } : volume));
  return { ...pod, spec: { ...spec, volumes } };
}

function hasStarted({ status = {} }: Pod): boolean {
  const { phase = 'Pending', initContainerStatuses = [], containerStatuses = [] } = status;
  const containers = [...initContainerStatuses, ...containerStatuses];
  return phase !== 'Pending' || containers.some(({ containerID, lastState }) => containerID || lastState?.terminated);
}
