/**
 * Selects the endpoints of a Service port for traffic from this node, by kube-proxy's rules for traffic policies,
 * topology and terminating endpoints. Pure.
 */
import type { Service, ServicePort } from '../../api/generated/types/core-v1.ts';
import type { Endpoint, EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { printedAddress } from '../intervals.ts';

/** The node on which this proxy runs. */
export interface Place {
  readonly node: string;
  readonly zone: string | undefined;
  /** Nodes suspected to be down. Their endpoints are used only if there are no others. */
  readonly suspects?: ReadonlySet<string> | undefined;
}

export interface Backend {
  readonly address: string;
  readonly port: number;
  readonly isLocal: boolean;
}

interface Candidate extends Backend {
  readonly ready: boolean;
  readonly serving: boolean;
  readonly terminating: boolean;
  readonly isSuspect: boolean;
  readonly zones: readonly string[] | undefined;
  readonly nodes: readonly string[] | undefined;
}

export interface Backends {
  /** The endpoints for the traffic policy Cluster, after topology hints are applied. */
  readonly cluster: readonly Backend[];
  /** The endpoints on this node, for the traffic policy Local. */
  readonly local: readonly Backend[];
  /**
   * Whether any node has a usable endpoint: a ready one, or a terminating one that still serves. If so, local-only
   * traffic without a local endpoint is dropped instead of rejected.
   */
  readonly anywhere: boolean;
  /** The number of ready endpoints on this node, as reported to health checks. */
  readonly localReady: number;
}

export function backendsOf(
  service: Service,
  port: ServicePort,
  slices: Iterable<EndpointSlice>,
  family: 'IPv4' | 'IPv6',
  place: Place,
): Backends {
  // The EndpointSlice controller copies a Service's labels, and a copied headless label must not exclude the slice.
  const proxied = isMarkedHeadless(service) ? slices : [...slices].filter((slice) => !isMarkedHeadless(slice));
  const all = candidates(port, proxied, family, place);
  const ready = trusted(all.filter((one) => one.ready));
  const cluster = preferClose(ready, service, place);
  const usable = (among: readonly Candidate[]): readonly Candidate[] => {
    const those = among.filter((one) => one.ready);
    return those.length > 0 ? those : among.filter((one) => one.serving && one.terminating);
  };
  const local = all.filter((one) => one.isLocal);
  return {
    cluster: cluster.length > 0 ? cluster : trusted(usable(all)),
    local: usable(local),
    anywhere: usable(all).length > 0,
    localReady: local.filter((one) => one.ready).length,
  };
}

function isMarkedHeadless({ metadata }: Service | EndpointSlice): boolean {
  return metadata?.labels?.['service.kubernetes.io/headless'] !== undefined;
}

function candidates(
  port: ServicePort,
  slices: Iterable<EndpointSlice>,
  family: string,
  place: Place,
): readonly Candidate[] {
  const found = new Map<string, Candidate>();
  for (const slice of slices) {
    if (slice.addressType !== family) continue;
    for (const { name, port: number, protocol = 'TCP' } of slice.ports ?? []) {
      if ((name ?? '') !== (port.name ?? '') || protocol !== (port.protocol ?? 'TCP') || number === undefined) continue;
      for (const endpoint of slice.endpoints ?? []) {
        const candidate = candidateOf(endpoint, number, place);
        if (!candidate) continue;
        const key = `${candidate.address} ${number}`;
        // A pod can briefly be in two slices. Prefer the ready entry.
        if (!found.get(key)?.ready) found.set(key, candidate);
      }
    }
  }
  return [...found.values()];
}

function candidateOf(endpoint: Endpoint, port: number, place: Place): Candidate | undefined {
  const address = printedAddress(endpoint.addresses?.[0] ?? '');
  if (address === undefined) return undefined;
  const { ready = true, serving = ready, terminating = false } = endpoint.conditions ?? {};
  return {
    address,
    port,
    isLocal: endpoint.nodeName === place.node,
    ready,
    serving,
    terminating,
    isSuspect: place.suspects?.has(endpoint.nodeName ?? '') === true,
    zones: endpoint.hints?.forZones?.map(({ name }) => name),
    nodes: endpoint.hints?.forNodes?.map(({ name }) => name),
  };
}

function trusted(among: readonly Candidate[]): readonly Candidate[] {
  const those = among.filter((one) => one.isLocal || !one.isSuspect);
  return those.length > 0 ? those : among;
}

/**
 * Uses topology hints only if the Service asks for them, every ready endpoint has them, and at least one names this
 * node or zone.
 */
function preferClose(ready: readonly Candidate[], service: Service, { node, zone }: Place): readonly Candidate[] {
  if (ready.length === 0 || !takesHints(service)) return ready;
  if (ready.every(({ nodes }) => nodes !== undefined && nodes.length > 0)) {
    const near = ready.filter(({ nodes }) => nodes!.includes(node));
    if (near.length > 0) return near;
  }
  if (zone === undefined || !ready.every(({ zones }) => zones !== undefined && zones.length > 0)) return ready;
  const near = ready.filter(({ zones }) => zones!.includes(zone));
  return near.length > 0 ? near : ready;
}

function takesHints({ metadata, spec }: Service): boolean {
  if (spec?.trafficDistribution) return true;
  const mode = metadata?.annotations?.['service.kubernetes.io/topology-mode'];
  return mode !== undefined && mode.toLowerCase() === 'auto';
}
