/** Converts between the controllers' types and the `trimast.cloud.v1` messages. Pure. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { LoadBalancerIngress, Node, NodeAddress, Service } from '../../api/generated/types/core-v1.ts';
import { sourceRangesOf } from '../../api/kinds/service/source-ranges.ts';
import * as wire from '../../gen/trimast/cloud/v1/cloud_pb.ts';
import { identityOf } from '../nodes/plan.ts';
import type { Machine, NodeIdentity, Route } from '../provider.ts';

const Type = wire.Address_Type;
const addressTypes: Readonly<Record<string, wire.Address_Type>> = {
  InternalIP: Type.INTERNAL_IP,
  ExternalIP: Type.EXTERNAL_IP,
  Hostname: Type.HOSTNAME,
  InternalDNS: Type.INTERNAL_DNS,
  ExternalDNS: Type.EXTERNAL_DNS,
};
const addressNames = new Map(Object.entries(addressTypes).map(([name, type]) => [type, name]));
const states = new Map<wire.Machine_State, Machine['state']>([
  [wire.Machine_State.RUNNING, 'running'],
  [wire.Machine_State.OFF, 'off'],
  [wire.Machine_State.GONE, 'gone'],
]);

export function toAddresses(addresses: readonly NodeAddress[] = []) {
  return addresses.map(({ type, address }) => ({ type: addressTypes[type] ?? Type.UNSPECIFIED, address }));
}

/** Drops addresses that are empty or of an unknown type. */
export function fromAddresses(addresses: readonly wire.Address[]): NodeAddress[] {
  return addresses.flatMap(({ type, address }) => {
    const name = addressNames.get(type);
    return name && address ? [{ type: name, address }] : [];
  });
}

export function toIdentity({ name, providerId, addresses }: NodeIdentity) {
  return { name, providerId: providerId ?? '', addresses: toAddresses(addresses) };
}

/** Returns undefined if the machine's state is unspecified or unknown. */
export function fromMachine(machine: wire.Machine): Machine | undefined {
  const { node, providerId, addresses, zone, region, type, labels } = machine;
  const state = states.get(machine.state);
  return state && { node, state, providerId, addresses: fromAddresses(addresses), zone, region, type, labels };
}

export function toRoute({ id = '', node, providerId = '', cidr, addresses, blackhole = false }: Route) {
  return { id, node, providerId, cidr, addresses: toAddresses(addresses), blackhole };
}

export function fromRoute({ id, node, providerId, cidr, addresses, blackhole }: wire.Route): Route {
  const known = fromAddresses(addresses);
  return { id, node, providerId, cidr, blackhole, ...(known.length > 0 && { addresses: known }) };
}

export function toService({ metadata }: Service) {
  return { uid: metadata?.uid ?? '', namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' };
}

export function toBalancer(
  service: Service,
  nodes: readonly Node[],
): MessageInitShape<typeof wire.EnsureLoadBalancerRequestSchema> {
  const { metadata, spec = {} } = service;
  const { ranges, invalid } = sourceRangesOf(service);
  return {
    service: toService(service),
    annotations: metadata?.annotations ?? {},
    ports: (spec.ports ?? []).map(({ name = '', protocol = 'TCP', port, nodePort = 0 }) => ({
      ...{ name, protocol, port, nodePort },
    })),
    ipFamilies: spec.ipFamilies ?? [],
    wantedIp: spec.loadBalancerIP ?? '',
    // An invalid range must block all clients. An empty list would admit them all, so send an address that no client
    // has.
    sourceRanges: invalid === undefined ? [...ranges] : ['0.0.0.0/32'],
    sticky: spec.sessionAffinity === 'ClientIP',
    healthCheckPort: spec.healthCheckNodePort ?? 0,
    nodes: nodes.map((node) => toIdentity(identityOf(node))),
  };
}

export function fromIngress({ ip, hostname, proxy }: wire.Ingress): LoadBalancerIngress {
  return ip ? { ip, ipMode: proxy ? 'Proxy' : 'VIP' } : { hostname };
}
