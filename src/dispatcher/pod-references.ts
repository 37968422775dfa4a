/** What a pod needs on its node: its Secrets, ConfigMaps, claims with their volumes, and RuntimeClass. Pure. */
import type { Pod } from '../api/generated/types/core-v1.ts';
import { claimNames } from '../api/meta/pod-claims.ts';
import { isMirrorPod, referencedNamesOf } from '../api/meta/pod-references.ts';
import type { Item } from './items.ts';

/** Each once, whether or not it exists. */
export function referencesOf(pod: Pod): Item[] {
  const namespace = pod.metadata?.namespace ?? '';
  const found: Item[] = [];
  // Every node may read RuntimeClasses.
  if (pod.spec?.runtimeClassName) found.push(`runtimeclasses//${pod.spec.runtimeClassName}`);
  if (isMirrorPod(pod)) return found;
  const { secrets, configmaps } = referencedNamesOf(pod);
  for (const name of secrets) found.push(`secrets/${namespace}/${name}`);
  for (const name of configmaps) found.push(`configmaps/${namespace}/${name}`);
  for (const claim of new Set(claimNames(pod)))
    found.push(`persistentvolumeclaims/${namespace}/${claim}`, `persistentvolumes/${namespace}/${claim}`);
  return found;
}
