/**
 * Checks for destructive actions. Before a controller deletes, evicts or removes a finalizer because of another object,
 * it can use them to verify that
 *
 * 1. the caches that it reads have reached the revision of the object that triggered the decision, and
 * 2. the reason holds for the full identity: resource, namespace, name and UID.
 *
 * Caches of different resources advance independently, so absence from a cache alone proves nothing.
 */
import { ApiError, qualifiedResource } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { CacheState } from '../../client/cache-progress.ts';
import type { Informer } from '../../client/informer.ts';
import type { ApiClient } from '../../client/types.ts';

export interface Identity {
  /** Undefined for cluster-scoped kinds. */
  readonly namespace?: string | undefined;
  readonly name: string;
  readonly uid: string;
}

export type Cache = Pick<Informer<TypedObject>, 'resource' | 'reach'>;

/**
 * Waits until the cache has every write that preceded this version of `trigger`, or until it is clear that the cache is
 * failing or cannot be verified.
 */
export function reach(cache: Cache, trigger: TypedObject): Promise<CacheState> {
  return cache.reach(Number(trigger.metadata?.resourceVersion ?? 0));
}

/**
 * Like {@link reach} for several caches. A remote API server cannot confirm a revision, so a synced cache is accepted.
 *
 * @throws Error if one of the caches cannot sync.
 */
export async function awaitCaches(caches: readonly Cache[], trigger: TypedObject): Promise<void> {
  const states = await Promise.all(caches.map((cache) => reach(cache, trigger)));
  const failing = caches.filter((_, index) => states[index] === 'failing');
  if (failing.length > 0)
    throw new Error(`cannot list or watch ${failing.map(({ resource }) => qualifiedResource(resource)).join(', ')}`);
}

/**
 * Reads the object with this name and UID from the API server. A result of undefined proves that it is gone: no object
 * has the name, or it has another UID.
 *
 * @throws ApiError, including `NotFound` if the resource is not served, because the object may then still be stored.
 */
export async function readExactly<T extends TypedObject>(
  client: ApiClient,
  resource: GroupVersionResource,
  { namespace, name, uid }: Identity,
): Promise<T | undefined> {
  try {
    const object = await client.get<T>(resource, { namespace, name });
    return object.metadata?.uid === uid ? object : undefined;
  } catch (error) {
    if (error instanceof ApiError && error.reason === 'NotFound' && error.details?.name === name) return undefined;
    throw error;
  }
}

/**
 * Re-reads a cached object from the API server, and returns whether it exists and satisfies `stillHolds`. If it has
 * changed, the watch delivers the new version later.
 */
export async function confirm<T extends TypedObject>(
  client: ApiClient,
  resource: GroupVersionResource,
  cached: T,
  stillHolds: (present: T) => boolean,
): Promise<boolean> {
  const { namespace, name = '', uid = '' } = cached.metadata!;
  const present = await readExactly<T>(client, resource, { namespace, name, uid });
  return present !== undefined && stillHolds(present);
}
