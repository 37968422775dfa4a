/**
 * Adopts and releases objects. The patches are conditional on UID and resourceVersion, so only one of several competing
 * owners can adopt an object.
 */
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';

async function setOwners(
  client: ApiClient,
  resource: GroupVersionResource,
  object: TypedObject,
  ownerReferences: OwnerReference[],
  removedLabels: readonly string[] = [],
): Promise<void> {
  const { namespace, name, uid, resourceVersion } = object.metadata!;
  const labels = Object.fromEntries(removedLabels.map((label) => [label, null]));
  const patch = { metadata: { uid, resourceVersion, ownerReferences, ...(removedLabels.length > 0 && { labels }) } };
  await client.patch(resource, { namespace, name: name! }, 'merge', patch);
}

/**
 * Confirms with the API server that the owner may adopt objects.
 *
 * @throws ApiError `Conflict` if the owner is being deleted or was replaced, or `NotFound` if it is gone
 */
export async function assertOwnerLives(
  client: ApiClient,
  resource: GroupVersionResource,
  owner: TypedObject,
): Promise<void> {
  const { namespace, name, uid } = owner.metadata!;
  const fresh = await client.get(resource, { namespace, name: name! });
  if (fresh.metadata?.uid !== uid || fresh.metadata?.deletionTimestamp)
    throw new ApiError(
      'Conflict',
      `${resource.resource} "${namespace}/${name}" is gone or being deleted, so it cannot adopt objects`,
    );
}

/** `removedLabels` names labels that have a meaning only under the previous owner. */
export function adopt(
  client: ApiClient,
  resource: GroupVersionResource,
  object: TypedObject,
  reference: OwnerReference,
  removedLabels?: readonly string[],
): Promise<void> {
  return setOwners(client, resource, object, [...(object.metadata?.ownerReferences ?? []), reference], removedLabels);
}

/** Removes the owner's reference. Succeeds if the object no longer exists. */
export async function release(
  client: ApiClient,
  resource: GroupVersionResource,
  object: TypedObject,
  ownerUid: string,
): Promise<void> {
  const rest = (object.metadata?.ownerReferences ?? []).filter(({ uid }) => uid !== ownerUid);
  try {
    await setOwners(client, resource, object, rest);
  } catch (error) {
    if (!isReason(error, 'NotFound')) throw error;
  }
}
