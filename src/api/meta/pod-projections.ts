/**
 * The `clusterTrustBundle` and `podCertificate` sources of projected volumes, and what a master sends a node for them.
 * Both kinds of item are assigned in the pod's namespace. Pure.
 */

import type { PodCertificateRequestStatus } from '../generated/types/certificates-v1.ts';
import type { ClusterTrustBundleProjection, Volume } from '../generated/types/core-v1.ts';
import type { GroupVersionResource } from '../types.ts';

const certificates = { group: 'certificates.k8s.io', version: 'v1' };
export const clusterTrustBundles: GroupVersionResource = { ...certificates, resource: 'clustertrustbundles' };
export const podCertificateRequests: GroupVersionResource = { ...certificates, resource: 'podcertificaterequests' };

export type TrustQuery = Pick<ClusterTrustBundleProjection, 'name' | 'signerName' | 'labelSelector'>;

/** The item `trustanchors`, named by {@link trustQueryName}. It exists also when nothing matches. */
export interface TrustAnchors {
  /** The number of matching ClusterTrustBundles. */
  readonly bundles: number;
  /** Their certificates, each once. */
  readonly pem: string;
  /** Why the certificates are not sent. */
  readonly problem?: string;
}

/** The item `podcertificates`, named like the pod: the status of its PodCertificateRequests by their names. */
export interface PodCertificateStatuses {
  readonly requests: Readonly<Record<string, PodCertificateRequestStatus>>;
}

/** Reversible and without slashes, so that equal queries share one item and a master needs no table of them. */
export function trustQueryName({ name, signerName, labelSelector }: TrustQuery): string {
  return encodeURIComponent(JSON.stringify({ name, signerName, labelSelector }));
}

export function parseTrustQuery(name: string): TrustQuery {
  return JSON.parse(decodeURIComponent(name));
}

export function projectsCertificates({ projected }: Volume): boolean {
  return projected?.sources?.some((source) => source.clusterTrustBundle ?? source.podCertificate) ?? false;
}
