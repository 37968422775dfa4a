import { isReason } from '../api/status.ts';
import type { GroupVersionResource } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';

/**
 * Lists the resource once, and resolves if that fails with NotFound, which means that the cluster does not serve it
 * yet. Otherwise it never settles.
 */
export async function whenNotServed(client: ApiClient, resource: GroupVersionResource, signal: AbortSignal) {
  try {
    await client.list(resource, { limit: 1, signal });
  } catch (error) {
    if (isReason(error, 'NotFound')) return;
  }
  await new Promise(() => undefined);
}
