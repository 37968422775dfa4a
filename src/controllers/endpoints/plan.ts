/** Computes a Service's Endpoints and the contents of its EndpointSlices from its pods. Pure. */
import { isIPv6 } from 'node:net';
import { canonicalJson } from '../../api/canonical-json.ts';
import type { EndpointSubset, Endpoints, Pod, Service, ServicePort } from '../../api/generated/types/core-v1.ts';
import type { Endpoint } from '../../api/generated/types/discovery-v1.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished, isReady } from '../shared/pods.ts';
import type { AddressType, Port, SliceGroup } from './slices.ts';
import { wantsZoneHints, withZoneHints } from './zone-hints.ts';

/** The Kubernetes limit on addresses in one Endpoints object. */
export const maxEndpointsAddresses = 1_000;
const overCapacity = 'endpoints.kubernetes.io/over-capacity';
/** Proxies use this annotation to measure how long a change took to reach them. */
export const triggerTimeAnnotation = 'endpoints.kubernetes.io/last-change-trigger-time';

/** Pods with the same resolved ports. A named target port may resolve to a different number on each pod. */
interface Group {
  readonly ports: readonly Port[];
  readonly pods: Pod[];
}

export interface EndpointsPlan {
  readonly endpoints: Endpoints;
  readonly groups: readonly SliceGroup[];
  /**
   * The Service's creation time or the latest readiness change of its unfinished pods that have an IP, whichever is
   * later (RFC 3339).
   */
  readonly triggerTime: string | undefined;
}

/**
 * `zoneOf` returns a node's zone, if any. `zoneShares` holds each zone's CPU share, for Services that use zone hints.
 */
export function planEndpoints(
  service: Service,
  pods: readonly Pod[],
  zoneOf: (nodeName: string) => string | undefined = () => undefined,
  zoneShares?: ReadonlyMap<string, number>,
): EndpointsPlan {
  const reachable = pods.filter((pod) => pod.status?.podIP && !isFinished(pod));
  const sorted = [...reachable].sort((a, b) => (a.metadata!.name! < b.metadata!.name! ? -1 : 1));
  const groups = groupByPorts(service, sorted);
  const families = familiesOf(service);
  const triggerTime = lastChange(service, sorted);
  return {
    triggerTime,
    endpoints: endpointsOf(service, groups, families[0]!, triggerTime),
    groups: families.flatMap((family) =>
      groups.map(({ ports, pods: members }) => {
        const endpoints = members.flatMap((pod) => endpointOf(service, pod, family, zoneOf));
        const hinted = wantsZoneHints(service) ? withZoneHints(endpoints, zoneShares) : endpoints;
        return { addressType: family, ports, endpoints: hinted };
      }),
    ),
  };
}

function lastChange({ metadata }: Service, pods: readonly Pod[]): string | undefined {
  const times = pods.map(
    ({ status }) => status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime ?? '',
  );
  // The timestamps share one format, so they sort chronologically as strings.
  return [metadata?.creationTimestamp ?? '', ...times].sort().at(-1) || undefined;
}

function familiesOf({ spec }: Service): AddressType[] {
  const families = (spec?.ipFamilies ?? []) as AddressType[];
  if (families.length > 0) return families;
  return [isIPv6(spec?.clusterIP ?? '') ? 'IPv6' : 'IPv4'];
}

function addressOf(pod: Pod, family: AddressType): string | undefined {
  const all = pod.status?.podIPs?.map(({ ip }) => ip) ?? [];
  const known = all.length > 0 ? all : [pod.status!.podIP!];
  return known.find((ip) => isIPv6(ip ?? '') === (family === 'IPv6'));
}

function groupByPorts(service: Service, pods: readonly Pod[]): Group[] {
  const groups = new Map<string, Group>();
  for (const pod of pods) {
    const ports = (service.spec?.ports ?? []).flatMap((port) => resolvePort(port, pod));
    if (ports.length === 0 && (service.spec?.ports ?? []).length > 0) continue;
    const id = canonicalJson(ports);
    const group = groups.get(id);
    if (group) group.pods.push(pod);
    else groups.set(id, { ports, pods: [pod] });
  }
  return [...groups.values()];
}

function resolvePort({ name, port, protocol = 'TCP', targetPort = port, appProtocol }: ServicePort, pod: Pod): Port[] {
  const sidecars = (pod.spec?.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always');
  const number =
    typeof targetPort === 'number'
      ? targetPort
      : [...(pod.spec?.containers ?? []), ...sidecars]
          .flatMap(({ ports = [] }) => ports)
          .find((candidate) => candidate.name === targetPort && (candidate.protocol ?? 'TCP') === protocol)
          ?.containerPort;
  if (number === undefined) return [];
  return [{ ...(name && { name }), port: number, protocol, ...(appProtocol && { appProtocol }) }];
}

function targetOf(pod: Pod) {
  return { kind: 'Pod', namespace: pod.metadata?.namespace, name: pod.metadata?.name, uid: pod.metadata?.uid };
}

/** Returns the pod's `spec.hostname` if its subdomain names this Service. */
function hostnameOf(service: Service, pod: Pod): string | undefined {
  const { hostname, subdomain } = pod.spec ?? {};
  const { name, namespace } = service.metadata ?? {};
  return hostname && subdomain === name && pod.metadata?.namespace === namespace ? hostname : undefined;
}

function endpointsOf(
  service: Service,
  groups: readonly Group[],
  family: AddressType,
  triggerTime: string | undefined,
): Endpoints {
  const publishes = service.spec?.publishNotReadyAddresses === true;
  const reachable = groups.map(({ ports, pods }) => ({
    ports,
    pods: pods.filter((pod) => (publishes || !isDeleting(pod)) && addressOf(pod, family) !== undefined),
  }));
  const total = reachable.reduce((sum, { pods }) => sum + pods.length, 0);
  let room = maxEndpointsAddresses;
  const subsets = reachable.flatMap(({ ports, pods }): EndpointSubset[] => {
    const taken = pods.slice(0, room);
    room -= taken.length;
    const addresses = (ready: boolean) =>
      taken
        .filter((pod) => (publishes || isReady(pod)) === ready)
        .map((pod) => {
          const hostname = hostnameOf(service, pod);
          return {
            ip: addressOf(pod, family)!,
            ...(hostname && { hostname }),
            nodeName: pod.spec?.nodeName,
            targetRef: targetOf(pod),
          };
        });
    const [ready, notReady] = [addresses(true), addresses(false)];
    if (ready.length + notReady.length === 0) return [];
    return [
      {
        ...(ready.length > 0 && { addresses: ready }),
        ...(notReady.length > 0 && { notReadyAddresses: notReady }),
        ...(ports.length > 0 && { ports: [...ports] }),
      },
    ];
  });
  const { name, namespace, labels = {} } = service.metadata!;
  const annotations = {
    ...(total > maxEndpointsAddresses && { [overCapacity]: 'truncated' }),
    ...(triggerTime && { [triggerTimeAnnotation]: triggerTime }),
  };
  const headless = service.spec?.clusterIP === 'None' ? { 'service.kubernetes.io/headless': '' } : {};
  return {
    apiVersion: 'v1',
    kind: 'Endpoints',
    metadata: {
      name,
      namespace,
      labels: { ...labels, ...headless, 'endpoints.kubernetes.io/managed-by': 'endpoint-controller' },
      ...(Object.keys(annotations).length > 0 && { annotations }),
    },
    ...(subsets.length > 0 && { subsets }),
  };
}

function endpointOf(
  service: Service,
  pod: Pod,
  family: AddressType,
  zoneOf: (nodeName: string) => string | undefined,
): Endpoint[] {
  const address = addressOf(pod, family);
  if (address === undefined) return [];
  const serving = isReady(pod);
  const terminating = isDeleting(pod);
  const ready = service.spec?.publishNotReadyAddresses === true || (serving && !terminating);
  const hostname = hostnameOf(service, pod);
  const nodeName = pod.spec?.nodeName;
  const zone = nodeName && zoneOf(nodeName);
  const hints = ready ? hintsOf(service.spec?.trafficDistribution, nodeName, zone) : undefined;
  return [
    {
      addresses: [address],
      conditions: { ready, serving, terminating },
      ...(hints && { hints }),
      ...(hostname && { hostname }),
      nodeName,
      targetRef: targetOf(pod),
      ...(zone && { zone }),
    },
  ];
}

function hintsOf(wish: string | undefined, nodeName: string | undefined, zone: string | undefined): Endpoint['hints'] {
  if (!wish) return undefined;
  const forZones = zone ? { forZones: [{ name: zone }] } : {};
  const forNodes = wish === 'PreferSameNode' && nodeName ? { forNodes: [{ name: nodeName }] } : {};
  const hints = { ...forZones, ...forNodes };
  return Object.keys(hints).length > 0 ? hints : undefined;
}
