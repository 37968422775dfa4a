/**
 * Maps images of other registries to names in the cluster's registry: `docker.io/library/nginx` is the repository
 * `cache/docker.io/library/nginx` in `kube-system`. Pure.
 */

import { cacheNamespace, cachePrefix } from '../../api/image-registry/types.ts';
import type { Repository } from '../repository.ts';

export { cacheNamespace };

export interface OriginName {
  /** The registry as written in image names: `docker.io`, `registry.example:5000`. */
  readonly registry: string;
  readonly path: string;
}

export function cachedRepository({ registry, path }: OriginName): Repository {
  return { namespace: cacheNamespace, name: `${folderOf(registry)}${path}` };
}

export function placeOf({ repository }: { readonly repository: string }): Repository {
  return { namespace: cacheNamespace, name: repository };
}

export function isCached({ spec }: { readonly spec: { readonly repository: string } }): boolean {
  return spec.repository.startsWith(cachePrefix);
}

/**
 * Returns the prefix of a registry's cached repositories. The colon is replaced, since repository names cannot have
 * one.
 */
export function folderOf(registry: string): string {
  return `${cachePrefix}${registry.replace(':', '_')}/`;
}
