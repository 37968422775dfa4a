/** Warnings about the names of webhook configurations, admission policies and their bindings. */
import type { TypedObject } from '../../types.ts';

const staticSuffix = '.static.k8s.io';

/**
 * Warns about a name that ends in `.static.k8s.io`. Kubernetes rejects it, but earlier releases of Trimast accepted it.
 */
export function staticNameWarnings({ metadata }: TypedObject): string[] {
  if (!metadata?.name?.endsWith(staticSuffix)) return [];
  return [
    `metadata.name: Kubernetes reserves names ending with "${staticSuffix}" for static manifest-based configurations`,
  ];
}
