/** Decides whether a Service belongs to this provider, and which step it needs. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { LoadBalancerIngress, Node, Service } from '../../api/generated/types/core-v1.ts';
import { holderAnnotation } from '../bare-metal/provider.ts';
import { leavingTaint } from '../leaving-taint.ts';
import type { LoadBalancer } from '../provider.ts';

/** The standard Kubernetes finalizer that keeps a Service until its load balancer is deleted. */
export const cleanupFinalizer = 'service.kubernetes.io/load-balancer-cleanup';
const excludeLabel = 'node.kubernetes.io/exclude-from-external-load-balancers';

export interface Claim {
  readonly loadBalancerClass?: string | undefined;
  /** Whether this provider also serves the given Service without a class. */
  takes(service: Service): boolean;
  readonly holdsServices: boolean;
}

export type BalancerStep = 'ensure' | 'release' | 'nothing';

export function planBalancer(service: Service, { loadBalancerClass, takes, holdsServices }: Claim): BalancerStep {
  const { metadata, spec } = service;
  const wanted = spec?.loadBalancerClass;
  const isOurs = wanted === undefined ? takes(service) : wanted === loadBalancerClass;
  if (isOurs && spec?.type === 'LoadBalancer' && !metadata?.deletionTimestamp) return 'ensure';
  if (!holdsServices) return 'release';
  return isOurs && isHeld(service) ? 'release' : 'nothing';
}

export function isHeld({ metadata }: Service): boolean {
  return metadata?.finalizers?.includes(cleanupFinalizer) ?? false;
}

/**
 * Whether load balancers may send traffic to the node. As in Kubernetes, NotReady nodes are included, because the load
 * balancer health-checks them itself.
 */
export function takesTraffic({ metadata, spec }: Node): boolean {
  const excluded = metadata?.labels?.[excludeLabel];
  return (
    !metadata?.deletionTimestamp &&
    (excluded === undefined || excluded === 'false') &&
    !spec?.taints?.some(({ key }) => key === leavingTaint.key)
  );
}

export interface BalancerChange {
  /** The annotations to patch on the Service. A null value removes an annotation. */
  readonly annotations?: Record<string, string | null>;
  readonly ingress?: readonly LoadBalancerIngress[];
}

/** Returns the changes needed for the Service to reflect the load balancer. */
export function changesOf({ metadata, status }: Service, { ingress, annotations = {} }: LoadBalancer): BalancerChange {
  const present = metadata?.annotations ?? {};
  const patch: Record<string, string | null> = {};
  for (const [name, value] of Object.entries(annotations)) if (present[name] !== value) patch[name] = value;
  if (present[holderAnnotation] !== undefined && annotations[holderAnnotation] === undefined)
    patch[holderAnnotation] = null;
  const essence = (all: readonly LoadBalancerIngress[] = []) => all.map(({ ip, hostname }) => ({ ip, hostname }));
  const isSame = isDeepStrictEqual(essence(status?.loadBalancer?.ingress), essence(ingress));
  return { ...(Object.keys(patch).length > 0 && { annotations: patch }), ...(!isSame && { ingress }) };
}
