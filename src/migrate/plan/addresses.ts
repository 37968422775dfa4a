/** Adapts Services to the target. A Service keeps its cluster IPs and node ports if they are free there. */
import type { Service } from '../../api/generated/types/core-v1.ts';
import { familyOf, isInRange, usableRange } from '../../api/meta/address-range.ts';
import type { PlanContext } from './context.ts';

function nodePortsOf({ spec }: Service): number[] {
  return [spec?.healthCheckNodePort, ...(spec?.ports ?? []).map(({ nodePort }) => nodePort)].filter(
    (port): port is number => Boolean(port),
  );
}

/** @returns a function that changes a Service in place, so that the target can create it */
export function addressFitter({ target, findings }: PlanContext): (id: string, service: Service) => void {
  const cidrs = target
    .objects<{ kind?: string; spec?: { cidrs?: string[] } }>('servicecidrs.networking.k8s.io')
    .flatMap(({ spec }) => spec?.cidrs ?? []);
  const ranges = cidrs.flatMap((cidr) => usableRange(cidr) ?? []);
  const families = new Set<string>(cidrs.map((cidr) => familyOf(cidr.split('/')[0]!)));
  const present = target.objects<Service>('services');
  const taken = new Set<string | number>(
    present.flatMap((one) => [...(one.spec?.clusterIPs ?? []), ...nodePortsOf(one)]),
  );
  const isFree = (address: string) => !taken.has(address) && ranges.some((range) => isInRange(range, address));

  return (id, service) => {
    const spec = service.spec!;
    const warn = (text: string) => findings.add('warning', text, id);
    if (spec.ipFamilies?.some((family) => !families.has(family))) {
      delete spec.ipFamilies;
      if (spec.ipFamilyPolicy === 'RequireDualStack' && spec.selector) spec.ipFamilyPolicy = 'PreferDualStack';
      warn('The target lacks an IP family of these Services');
    }
    if (spec.clusterIP && spec.clusterIP !== 'None' && !(spec.clusterIPs ?? [spec.clusterIP]).every(isFree)) {
      dropClusterIps(service);
      warn(`Services get a new cluster IP, because theirs is taken or outside ${cidrs.join(', ')}. Their names stay`);
    }
    if (nodePortsOf(service).some((port) => taken.has(port))) {
      dropNodePorts(service, (port) => taken.has(port));
      warn('Services get a new node port, because theirs is taken');
    }
    if (spec.type === 'LoadBalancer' || spec.externalIPs?.length)
      warn('External addresses do not move. Point DNS records and firewalls at the target');
  };
}

export function dropClusterIps({ spec }: Service): void {
  delete spec!.clusterIP;
  delete spec!.clusterIPs;
}

export function dropNodePorts({ spec }: Service, isDropped: (port: number) => boolean): void {
  for (const port of spec!.ports ?? []) if (port.nodePort && isDropped(port.nodePort)) delete port.nodePort;
  if (spec!.healthCheckNodePort && isDropped(spec!.healthCheckNodePort)) delete spec!.healthCheckNodePort;
}
