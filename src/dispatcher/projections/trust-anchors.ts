/** Computes the certificates that a `clusterTrustBundle` volume source selects. Pure. */
import type { ClusterTrustBundle } from '../../api/generated/types/certificates-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { pemBlocks } from '../../api/meta/pem.ts';
import type { TrustAnchors, TrustQuery } from '../../api/meta/pod-projections.ts';
import { maxTrustAnchorBytes } from '../limits.ts';

/**
 * Matches by name if the query has one, otherwise by signer and labels. An absent label selector matches no bundle, and
 * an empty one matches all bundles of the signer.
 */
export function selectsBundle(query: TrustQuery, { metadata, spec }: ClusterTrustBundle): boolean {
  if (query.name !== undefined) return metadata?.name === query.name;
  return spec.signerName === query.signerName && selectorMatches(query.labelSelector, metadata?.labels ?? {});
}

/**
 * Returns the selected certificates as PEM without duplicates, or a `problem` if they exceed `maxTrustAnchorBytes`.
 * They are sorted, so that every master returns the same bytes and a reconnect does not rewrite a volume.
 */
export function trustAnchors(query: TrustQuery, all: readonly ClusterTrustBundle[]): TrustAnchors {
  const selected = all.filter((bundle) => selectsBundle(query, bundle));
  const bundles = selected.length;
  const found = new Set<string>();
  let bytes = 0;
  for (const { der } of selected.values().flatMap(({ spec }) => pemBlocks(spec.trustBundle))) {
    const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n');
    const pem = `-----BEGIN CERTIFICATE-----\n${lines}-----END CERTIFICATE-----\n`;
    if (!found.has(pem)) bytes += pem.length;
    found.add(pem);
    if (bytes > maxTrustAnchorBytes) {
      const problem = `the ${bundles} selected ClusterTrustBundles hold more than ${maxTrustAnchorBytes} bytes: select fewer`;
      return { bundles, pem: '', problem };
    }
  }
  return { bundles, pem: [...found].sort().join('') };
}
