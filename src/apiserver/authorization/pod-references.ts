/** Returns the names of the Secrets or ConfigMaps that a node needs in order to run the pod. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { referencedNamesOf } from '../../api/meta/pod-references.ts';

export function referencedNames(pod: Pod, kind: 'secrets' | 'configmaps'): ReadonlySet<string> {
  return referencedNamesOf(pod)[kind];
}
