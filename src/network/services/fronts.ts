/** Lists a Service's fronts: the addresses, ports and node ports at which a node accepts its traffic. Pure. */
import { isIPv6 } from 'node:net';
import type { Service, ServicePort } from '../../api/generated/types/core-v1.ts';
import { printedAddress } from '../intervals.ts';

export type FrontKind = 'cluster' | 'external' | 'balancer' | 'nodePort';

export interface Front {
  readonly kind: FrontKind;
  /** The key in nft syntax: `10.96.0.10 . udp . 53`, or `udp . 30053` for a node port. */
  readonly key: string;
  readonly port: ServicePort;
}

export type IpFamily = 'IPv4' | 'IPv6';

/**
 * Whether this proxy serves the Service. False for headless and ExternalName Services, and for those assigned to
 * another proxy.
 */
export function isProxied({ spec, metadata }: Service): boolean {
  if (!spec || spec.type === 'ExternalName' || !spec.clusterIP || spec.clusterIP === 'None') return false;
  return metadata?.labels?.['service.kubernetes.io/service-proxy-name'] === undefined;
}

export function frontsOf({ spec, status }: Service, family: IpFamily): Front[] {
  const own = (texts: readonly (string | undefined)[]): string[] => {
    const addresses = texts.flatMap((text) => printedAddress(text ?? '') ?? []);
    return [...new Set(addresses.filter((address) => isIPv6(address) === (family === 'IPv6')))];
  };
  const clusterIps = own(spec?.clusterIPs ?? [spec?.clusterIP]);
  const externalIps = own(spec?.externalIPs ?? []);
  const balancers = (status?.loadBalancer?.ingress ?? []).filter(({ ipMode }) => ipMode !== 'Proxy');
  const ingress = spec?.type === 'LoadBalancer' ? own(balancers.map(({ ip }) => ip)) : [];
  return (spec?.ports ?? []).flatMap((port) => {
    const protocol = (port.protocol ?? 'TCP').toLowerCase();
    const at = (kind: FrontKind, addresses: readonly string[]): Front[] =>
      addresses.map((address) => ({
        kind,
        key: `${address} . ${protocol} . ${port.port}`,
        port,
      }));
    const fronts = [...at('cluster', clusterIps), ...at('external', externalIps), ...at('balancer', ingress)];
    // A node port is served only for the IP families that the Service has.
    if (port.nodePort && clusterIps.length > 0) {
      fronts.push({ kind: 'nodePort', key: `${protocol} . ${port.nodePort}`, port });
    }
    return fronts;
  });
}
