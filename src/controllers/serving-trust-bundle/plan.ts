/** Plans the ClusterTrustBundle that holds the API server's CAs. Pure. */
import { createHash } from 'node:crypto';
import type { ClusterTrustBundle } from '../../api/generated/types/certificates-v1.ts';

export const servingSigner = 'kubernetes.io/kube-apiserver-serving';
/** The number of hexadecimal digits of the content's SHA-256 that the name includes, as in Kubernetes. */
const hashLength = 24;

/** The fields are listed in the order in which they must be applied, so that pods always find a bundle. */
export interface BundlePlan {
  readonly create: ClusterTrustBundle | undefined;
  readonly update: ClusterTrustBundle | undefined;
  readonly delete: readonly ClusterTrustBundle[];
}

export function planBundle(caPem: string, bundles: readonly ClusterTrustBundle[]): BundlePlan {
  const hash = createHash('sha256').update(caPem).digest('hex').slice(0, hashLength);
  const name = `${servingSigner.replace('/', ':')}:${hash}`;
  const spec = { signerName: servingSigner, trustBundle: caPem };
  const own = bundles.filter(isServingBundle);
  const present = own.find(({ metadata }) => metadata?.name === name);
  const wanted = { apiVersion: 'certificates.k8s.io/v1', kind: 'ClusterTrustBundle', metadata: { name }, spec };
  return {
    create: present ? undefined : wanted,
    update: present && present.spec.trustBundle !== caPem ? { ...present, spec } : undefined,
    delete: own.filter((bundle) => bundle !== present),
  };
}

export function isServingBundle({ spec }: ClusterTrustBundle): boolean {
  return spec.signerName === servingSigner;
}
