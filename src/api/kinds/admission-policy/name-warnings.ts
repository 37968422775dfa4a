/** Names of webhook configurations, admission policies and their bindings. */
import type { TypedObject } from '../../types.ts';

const staticSuffix = '.static.k8s.io';

/** Kubernetes refuses such a name. Earlier releases of Trimast accepted it. */
export function staticNameWarnings({ metadata }: TypedObject): string[] {
  if (!metadata?.name?.endsWith(staticSuffix)) return [];
  return [
    `metadata.name: Kubernetes reserves names ending with "${staticSuffix}" for static manifest-based configurations`,
  ];
}
