/** Determines which ResourceClaims a pod may use, and which of their devices each container gets. */
import type { Container, Pod } from '../../../api/generated/types/core-v1.ts';
import type { ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { deviceClaimsOf, isMadeFor, isReservedFor } from '../../../api/meta/device-claims.ts';
import { resources } from '../../../api/types.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import type { ClaimRef, PreparedDevice } from './driver.ts';

/**
 * The local name of the claim that the scheduler creates for extended resources. It cannot clash with a name in a pod
 * spec.
 */
const EXTENDED = '(extended resources)';

export interface AllocatedClaim extends ClaimRef {
  readonly drivers: readonly string[];
  /** The allocated requests and devices as one string, which is compared to detect a reallocation. */
  readonly allocation: string;
}

/** A container's use of a claim. */
export interface ClaimUse {
  /** The claim's name in the pod's `resourceClaims`, or `EXTENDED`. */
  readonly localName: string;
  /** Undefined means all of the claim's requests. */
  readonly request: string | undefined;
  /** The name of this use in the container's `allocatedResourcesStatus`. */
  readonly statusName: string;
}

/**
 * Returns the pod's claims by local name. @throws Error when a claim cannot be fetched, is not allocated, or may not be
 * used by the pod
 */
export async function fetchClaims(pod: WantedPod, api: NodeApi): Promise<Map<string, AllocatedClaim>> {
  const { namespace, uid: podUid } = pod.metadata;
  let uses = deviceClaimsOf(pod);
  // Fetches the pod's current status if a claim name is still unknown. A pod that sets `nodeName` can reach the agent
  // before its claims are created.
  if (uses.some(({ name }) => name === undefined))
    uses = deviceClaimsOf({ ...pod, status: (await api.get<Pod>(resources.pods, pod.metadata)).status });
  const extended = pod.status?.extendedResourceClaimStatus?.resourceClaimName;
  const all = [...uses, ...(extended ? [{ localName: EXTENDED, name: extended, template: undefined }] : [])];
  const claims = all.map(async ({ localName, name, template }) => {
    if (name === undefined)
      throw new Error(`the ResourceClaim for entry "${localName}" of spec.resourceClaims has not been created yet`);
    const claim = await api.get<ResourceClaim>(resources.resourceClaims, { namespace, name });
    if (template !== undefined && !isMadeFor(claim, podUid))
      throw new Error(`ResourceClaim "${name}" was not created for this pod`);
    const results = claim.status?.allocation && (claim.status.allocation.devices?.results ?? []);
    if (!results)
      throw new Error(
        `ResourceClaim "${name}" is not allocated. The scheduler allocates claims, and a pod that sets spec.nodeName bypasses it`,
      );
    if (!isReservedFor(claim, podUid)) throw new Error(`ResourceClaim "${name}" is not reserved for this pod`);
    const drivers = [...new Set(results.map(({ driver }) => driver))];
    const allocation = results.map((one) => [one.request, one.driver, one.pool, one.device].join(' ')).join();
    return [localName, { namespace, name, uid: claim.metadata?.uid ?? '', drivers, allocation }] as const;
  });
  return new Map(await Promise.all(claims));
}

export function claimUses({ status }: WantedPod, container: Container): ClaimUse[] {
  const own = (container.resources?.claims ?? []).map(({ name, request }) => ({
    localName: name,
    request: request || undefined,
    statusName: request ? `claim:${name}/${request}` : `claim:${name}`,
  }));
  const { resourceClaimName, requestMappings = [] } = status?.extendedResourceClaimStatus ?? {};
  const extended = requestMappings
    .filter(({ containerName }) => containerName === container.name)
    .map(({ requestName: request }) => ({
      localName: EXTENDED,
      request,
      statusName: `claim:${resourceClaimName}/${request}`,
    }));
  return [...own, ...extended];
}

export function devicesOfUse(devices: readonly PreparedDevice[], { request }: ClaimUse): PreparedDevice[] {
  // A driver may name a subrequest, as `request/subrequest`.
  const main = (name: string) => name.split('/')[0];
  return devices.filter(
    ({ requests }) => request === undefined || requests.length === 0 || requests.map(main).includes(main(request)),
  );
}
