/**
 * Builds the ResourceClaim for those extended resources of a pod that a DeviceClass provides instead of the node's
 * allocatable (KEP-5004). Pure.
 */
import type { ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { extendedClaimAnnotation } from '../../../api/meta/class-resources.ts';
import { allocationFinalizer } from '../../../api/meta/device-claims.ts';
import type { ExtendedRequest, PodInfo } from '../../types.ts';

export interface ExtendedClaim {
  /** The claim, which does not exist in the API yet. */
  readonly claim: ResourceClaim;
  /** Maps containers to requests. The `container` index counts init containers first. */
  readonly mappings: readonly {
    readonly container: number;
    readonly resourceName: string;
    readonly requestName: string;
  }[];
}

interface Request {
  readonly name: string;
  readonly count: number;
  readonly container: number;
}

/**
 * The maximum length of the pod name within the claim name. With the suffix and five random characters, the claim name
 * stays within 63 characters.
 */
const maxPodNamePart = 38;

/** Builds the claim for a pod. `classes` maps each resource that the claim must provide to its class name. */
export function extendedClaimOf(pod: PodInfo, classes: ReadonlyMap<string, string>): ExtendedClaim {
  const plans = [...classes].map(([resourceName, deviceClassName]) => {
    const { requests, uses } = planResource(pod.shape.extendedRequests.filter((one) => one.resource === resourceName));
    return {
      requests: requests.map(({ name, count }) => ({
        name,
        exactly: { deviceClassName, allocationMode: 'ExactCount', count },
      })),
      mappings: uses.map((use) => ({ ...use, resourceName })),
    };
  });
  const { namespace, name, uid } = pod;
  const claim = {
    apiVersion: 'resource.k8s.io/v1',
    kind: 'ResourceClaim',
    metadata: {
      namespace,
      generateName: `${name.slice(0, maxPodNamePart).replace(/[.-]+$/, '')}-extended-resources-`,
      annotations: { [extendedClaimAnnotation]: 'true' },
      ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true }],
      finalizers: [allocationFinalizer],
    },
    spec: { devices: { requests: plans.flatMap(({ requests }) => requests) } },
  };
  return { claim, mappings: plans.flatMap(({ mappings }) => mappings) };
}

/**
 * Plans the device requests for one resource. Each container and sidecar gets its own request. An init container reuses
 * the requests of containers that start after it, and all init containers share one more request for their largest
 * shortfall.
 */
function planResource(wanted: readonly ExtendedRequest[]) {
  const requestOf = ({ container, position }: ExtendedRequest, count: number): Request => ({
    name: `container-${container}-request-${position}`,
    count,
    container,
  });
  const requests = wanted.filter(({ isInit }) => !isInit).map((one) => requestOf(one, one.count));
  const uses = requests.map(({ container, name }) => ({ container, requestName: name }));
  const short: Request[] = [];
  for (const init of wanted.filter(({ isInit }) => isInit)) {
    let lacking = init.count;
    for (const { name, count, container } of requests) {
      if (container < init.container || lacking <= 0) continue;
      uses.push({ container: init.container, requestName: name });
      lacking -= count;
    }
    if (lacking > 0) short.push(requestOf(init, lacking));
  }
  const [largest] = short.toSorted((a, b) => b.count - a.count);
  if (!largest) return { requests, uses };
  return {
    requests: [largest, ...requests],
    uses: [...uses, ...short.map(({ container }) => ({ container, requestName: largest.name }))],
  };
}
