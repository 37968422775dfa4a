import { isReason } from '../api/status.ts';
import type { GroupVersionResource } from '../api/types.ts';
import type { ApiClient } from '../client/types.ts';

/** Resolves if the cluster does not serve the resource yet, and never otherwise. */
export async function whenNotServed(client: ApiClient, resource: GroupVersionResource, signal: AbortSignal) {
  try {
    await client.list(resource, { limit: 1, signal });
  } catch (error) {
    if (isReason(error, 'NotFound')) return;
  }
  await new Promise(() => undefined);
}
