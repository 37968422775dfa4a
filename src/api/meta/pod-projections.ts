/**
 * Helpers for the `clusterTrustBundle` and `podCertificate` sources of projected volumes. A master sends their content
 * to a node as `trustanchors` and `podcertificates` items in the node's assignments. These items are in the pod's
 * namespace.
 */

import type { PodCertificateRequestStatus } from '../generated/types/certificates-v1.ts';
import type { ClusterTrustBundleProjection, Volume } from '../generated/types/core-v1.ts';
import type { GroupVersionResource } from '../types.ts';

const certificates = { group: 'certificates.k8s.io', version: 'v1' };
export const clusterTrustBundles: GroupVersionResource = { ...certificates, resource: 'clustertrustbundles' };
export const podCertificateRequests: GroupVersionResource = { ...certificates, resource: 'podcertificaterequests' };

export type TrustQuery = Pick<ClusterTrustBundleProjection, 'name' | 'signerName' | 'labelSelector'>;

/**
 * The content of a `trustanchors` assignment item, whose name comes from {@link trustQueryName}. The item exists even
 * if no bundle matches.
 */
export interface TrustAnchors {
  /** The number of matching ClusterTrustBundles. */
  readonly bundles: number;
  /** The certificates of the matching bundles, without duplicates. Empty if `problem` is set. */
  readonly pem: string;
  /** The reason why the certificates could not be sent. Absent if they were sent. */
  readonly problem?: string;
}

/**
 * The content of a `podcertificates` assignment item, which has the pod's name: the status of each of the pod's
 * PodCertificateRequests, by request name.
 */
export interface PodCertificateStatuses {
  readonly requests: Readonly<Record<string, PodCertificateRequestStatus>>;
}

/**
 * Encodes a query as an item name without slashes. Equal queries share one item, and a master can decode the name
 * instead of keeping a table of queries.
 */
export function trustQueryName({ name, signerName, labelSelector }: TrustQuery): string {
  return encodeURIComponent(JSON.stringify({ name, signerName, labelSelector }));
}

export function parseTrustQuery(name: string): TrustQuery {
  return JSON.parse(decodeURIComponent(name));
}

export function projectsCertificates({ projected }: Volume): boolean {
  return projected?.sources?.some((source) => source.clusterTrustBundle ?? source.podCertificate) ?? false;
}
