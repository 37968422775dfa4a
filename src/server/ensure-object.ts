import { isReason } from '../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';

/**
 * Returns the object, and creates it if it is missing. It reads first, because creating a duplicate Service with a
 * fixed cluster IP fails on the address, not with AlreadyExists.
 * @throws ApiError
 */
export async function ensureObject<T extends TypedObject>(
  client: ApiClient,
  resource: GroupVersionResource,
  wanted: T,
): Promise<T> {
  const key = { namespace: wanted.metadata?.namespace, name: wanted.metadata!.name! };
  try {
    return await client.get<T>(resource, key);
  } catch (error) {
    if (!isReason(error, 'NotFound')) throw error;
  }
  try {
    return await client.create<T>(resource, wanted);
  } catch (error) {
    if (!isReason(error, 'AlreadyExists')) throw error;
    return client.get<T>(resource, key);
  }
}
