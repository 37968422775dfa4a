/** Which Secrets and ConfigMaps a pod's node needs to run it. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { referencedNamesOf } from '../../api/meta/pod-references.ts';

export function referencedNames(pod: Pod, kind: 'secrets' | 'configmaps'): ReadonlySet<string> {
  return referencedNamesOf(pod)[kind];
}
