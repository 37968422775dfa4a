/** Images of other registries in this cluster's own: `docker.io/library/nginx` is the repository `cache/docker.io/library/nginx` of `kube-system`. Pure. */

import { cacheNamespace, cachePrefix } from '../../api/image-registry/types.ts';
import type { Repository } from '../repository.ts';

export { cacheNamespace };

export interface OriginName {
  /** As images name it: `docker.io`, `registry.example:5000`. */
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

/** What the names of all its repositories begin with. Names of repositories have no colon. */
export function folderOf(registry: string): string {
  return `${cachePrefix}${registry.replace(':', '_')}/`;
}
