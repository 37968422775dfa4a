/**
 * Lists what a pod needs on its node: its Secrets, ConfigMaps, claims with their volumes, certificates, and
 * RuntimeClass. Pure.
 */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { claimNames } from '../api/meta/pod-claims.ts';
import { trustQueryName } from '../api/meta/pod-projections.ts';
import { isMirrorPod, referencedNamesOf } from '../api/meta/pod-references.ts';
import type { Item } from './items.ts';

/** Lists each referenced item once, whether or not it exists. For a mirror pod it lists only the RuntimeClass. */
export function referencesOf(pod: Pod): Item[] {
  const namespace = pod.metadata?.namespace ?? '';
  const found: Item[] = [];
  // Add the RuntimeClass even for a mirror pod, because every node may read RuntimeClasses.
  if (pod.spec?.runtimeClassName) found.push(`runtimeclasses//${pod.spec.runtimeClassName}`);
  if (isMirrorPod(pod)) return found;
  const { secrets, configmaps } = referencedNamesOf(pod);
  for (const name of secrets) found.push(`secrets/${namespace}/${name}`);
  for (const name of configmaps) found.push(`configmaps/${namespace}/${name}`);
  for (const claim of new Set(claimNames(pod)))
    found.push(`persistentvolumeclaims/${namespace}/${claim}`, `persistentvolumes/${namespace}/${claim}`);
  return [...found, ...projectionItems(pod, namespace)];
}

function projectionItems({ metadata, spec }: Pod, namespace: string): Set<Item> {
  const items = new Set<Item>();
  for (const { projected } of spec?.volumes ?? []) {
    for (const { clusterTrustBundle, podCertificate } of projected?.sources ?? []) {
      if (clusterTrustBundle) items.add(`trustanchors/${namespace}/${trustQueryName(clusterTrustBundle)}`);
      if (podCertificate) items.add(`podcertificates/${namespace}/${metadata?.name ?? ''}`);
    }
  }
  return items;
}
