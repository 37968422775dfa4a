import { isReason } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { ApiClient, ObjectKey } from '../../client/types.ts';

const attempts = 5;

/**
 * Performs a read-modify-write with up to five attempts on conflicts, so concurrent writes are preserved. `change`
 * receives the current object and returns undefined if no change is needed. Resolves with the resulting object, or
 * undefined if it does not exist.
 */
export async function rewrite<T extends TypedObject>(
  client: Pick<ApiClient, 'get' | 'update'>,
  resource: GroupVersionResource,
  key: ObjectKey,
  change: (current: T) => T | undefined,
  subresource?: string,
): Promise<T | undefined> {
  for (let attempt = 1; ; attempt++) {
    try {
      const current = await client.get<T>(resource, key);
      const next = change(current);
      return next ? await client.update(resource, next, subresource) : current;
    } catch (error) {
      if (isReason(error, 'NotFound')) return undefined;
      if (!isReason(error, 'Conflict') || attempt === attempts) throw error;
    }
  }
}

/** Like {@link rewrite}, but treats an object with the same name and a different UID as missing. */
export async function rewriteExactly<T extends TypedObject>(
  client: Pick<ApiClient, 'get' | 'update'>,
  resource: GroupVersionResource,
  known: T,
  change: (current: T) => T | undefined,
  subresource?: string,
): Promise<T | undefined> {
  const { namespace, name = '', uid } = known.metadata!;
  const ifSame = (current: T) => (current.metadata?.uid === uid ? change(current) : undefined);
  const written = await rewrite(client, resource, { namespace, name }, ifSame, subresource);
  return written?.metadata?.uid === uid ? written : undefined;
}
