/** Reads which node the masters have assigned to each load balancer address. Pure. */
import type { Service } from '../../api/generated/types/core-v1.ts';

/** The Service annotation that names the node that announces its addresses. */
export const holderAnnotation = 'trimast.io/announced-by';

/** The masters' assignment of an address to a node. */
export interface Claim {
  readonly address: string;
  readonly holder: string;
  /**
   * The resource version of the Service that records the assignment. Resource versions are cluster-wide, so they order
   * claims even if the address moves to another Service.
   */
  readonly revision: number;
}

/** Returns the winning claim for each address. */
export function claimsOf(services: Iterable<Service>): Map<string, Claim> {
  const claims = new Map<string, Claim>();
  for (const { metadata, spec, status } of services) {
    const holder = metadata?.annotations?.[holderAnnotation];
    if (spec?.type !== 'LoadBalancer' || holder === undefined) continue;
    const revision = Number(metadata?.resourceVersion ?? 0);
    for (const { ip: address, ipMode } of status?.loadBalancer?.ingress ?? []) {
      if (!address || ipMode === 'Proxy') continue;
      const claim = { address, holder, revision };
      const other = claims.get(address);
      if (other === undefined || outranks(claim, other)) claims.set(address, claim);
    }
  }
  return claims;
}

/** Whether `one` wins over `other`: the higher revision wins, and on a tie the lower node name. */
export function outranks(one: Claim, other: Claim): boolean {
  return one.revision > other.revision || (one.revision === other.revision && one.holder < other.holder);
}
