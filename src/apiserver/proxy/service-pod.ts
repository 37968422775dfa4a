/**
 * Chooses the target of `services/proxy`. Users write EndpointSlices, and the master's connection bypasses
 * NetworkPolicies, so an endpoint is used only if it is a pod in the Service's namespace with that address (Kubernetes'
 * `isValidAddress`).
 */
import type { Pod, Service } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { isGlobalUnicast, noEndpoints, readyEndpoints } from './locate.ts';
import type { PodAddress } from './pod-dialer.ts';

/** Limits the endpoints that are tried, because each costs one read of a pod. */
const maxEndpointsTried = 100;

/**
 * Returns the address of a pod behind the Service port. `random`, in [0, 1), selects the first endpoint to try.
 *
 * @throws ApiError ServiceUnavailable
 */
export async function servicePod(
  client: Pick<ApiClient, 'get'>,
  service: Service,
  port: string,
  slices: readonly EndpointSlice[],
  random: number,
): Promise<PodAddress> {
  const namespace = service.metadata?.namespace ?? '';
  const ready = readyEndpoints(service, port, slices);
  const first = Math.floor(random * ready.length);
  for (const { endpoint, number } of [...ready.slice(first), ...ready.slice(0, first)].slice(0, maxEndpointsTried)) {
    const { targetRef, addresses } = endpoint;
    const ip = addresses[0]!;
    const name = targetRef?.name;
    if (!name || targetRef.namespace !== namespace || !isGlobalUnicast(ip)) continue;
    const pod = await client.get<Pod>(resources.pods, { namespace, name }, { resourceVersion: '0' }).catch((error) => {
      if (!isReason(error, 'NotFound')) throw error;
    });
    if (!pod || (pod.status?.podIP !== ip && !pod.status?.podIPs?.some((one) => one.ip === ip))) continue;
    const nodeName = pod.spec?.nodeName;
    return { ip, port: number, pod: nodeName ? { namespace, name, nodeName } : undefined };
  }
  throw noEndpoints(service);
}
