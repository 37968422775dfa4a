/** The scheduler's writes to ResourceClaims, and to the pod status that refers to an extended-resource claim. */
import type { Pod, PodExtendedResourceClaimStatus } from '../../../api/generated/types/core-v1.ts';
import type {
  AllocationResult,
  ResourceClaim,
  ResourceClaimConsumerReference,
} from '../../../api/generated/types/resource-v1.ts';
import {
  allocationFinalizer,
  consumersOf,
  isProtected,
  isReservedFor,
  shareKey,
} from '../../../api/meta/device-claims.ts';
import { ApiError, isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { keyOf, parseKey } from '../../../client/object-cache.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { PodInfo } from '../../types.ts';

export type ClaimClient = Pick<ApiClient, 'get' | 'create' | 'update' | 'patch' | 'delete'>;

/** After this many write conflicts, the reservation fails and the pod goes back to the scheduling queue. */
const maxAttempts = 5;

/**
 * Writes the allocation, unless the claim already has it, and adds the consumers. Resolves to the updated claim.
 * @throws ApiError; Conflict if the claim was deleted, deallocated or allocated differently since `known`
 */
export async function writeReservation(
  client: ClaimClient,
  known: ResourceClaim,
  allocation: AllocationResult,
  consumers: readonly ResourceClaimConsumerReference[],
): Promise<ResourceClaim> {
  let claim = known;
  for (let attempt = 1; ; attempt++) {
    const problem = problemOf(claim, known, allocation);
    if (problem) throw new ApiError('Conflict', `claim ${keyOf(known)} got ${problem} in the meantime`);
    try {
      return await reserve(client, claim, allocation, consumers);
    } catch (error) {
      if (!isReason(error, 'Conflict') || attempt === maxAttempts) throw error;
    }
    claim = await client.get<ResourceClaim>(resources.resourceClaims, parseKey(keyOf(known)));
  }
}

function problemOf({ metadata, status }: ResourceClaim, known: ResourceClaim, wanted: AllocationResult) {
  if (metadata?.deletionTimestamp || metadata?.uid !== known.metadata?.uid) return 'deleted';
  if (!status?.allocation) return known.status?.allocation && 'deallocated';
  return devicesOf(status.allocation) === devicesOf(wanted) ? undefined : 'allocated elsewhere';
}

function devicesOf({ devices }: AllocationResult): string {
  return (devices?.results ?? []).map(shareKey).join();
}

async function reserve(
  client: ClaimClient,
  claim: ResourceClaim,
  allocation: AllocationResult,
  consumers: readonly ResourceClaimConsumerReference[],
): Promise<ResourceClaim> {
  const missing = consumers.filter(({ uid }) => !isReservedFor(claim, uid));
  if (missing.length === 0) return claim;
  // Add the finalizer before the allocation, so that the claim cannot disappear while it is allocated.
  const finalizers = [...(claim.metadata?.finalizers ?? []), allocationFinalizer];
  const kept =
    claim.status?.allocation || isProtected(claim)
      ? claim
      : await client.update(resources.resourceClaims, { ...claim, metadata: { ...claim.metadata, finalizers } });
  const status = { allocation, ...kept.status, reservedFor: [...consumersOf(kept), ...missing] };
  return await client.update(resources.resourceClaims, { ...kept, status }, 'status');
}

/**
 * Removes the claim's allocation and consumers. Conflict and NotFound are ignored, because a change to the claim
 * requeues its pending pods anyway.
 */
export async function deallocate(client: ClaimClient, claim: ResourceClaim): Promise<void> {
  try {
    await client.update(resources.resourceClaims, { ...claim, status: {} }, 'status');
  } catch (error) {
    if (!isReason(error, 'Conflict') && !isReason(error, 'NotFound')) throw error;
  }
}

/** Writes the pod's `extendedResourceClaimStatus`. The API server allows this field to be replaced, but not removed. */
export async function writeExtendedStatus(
  client: ClaimClient,
  { namespace, name, uid }: PodInfo,
  extendedResourceClaimStatus: PodExtendedResourceClaimStatus,
): Promise<void> {
  const patch = { metadata: { uid }, status: { extendedResourceClaimStatus } };
  await client.patch(resources.pods, { namespace, name }, 'merge', patch, 'status');
}

/**
 * Deletes the extended-resource claims of a pending pod.
 *
 * @throws ApiError; Conflict if the pod turns out to be bound, for example by a binding whose response was lost
 */
export async function deleteExtendedClaims(
  client: ClaimClient,
  pod: PodInfo,
  claims: readonly ResourceClaim[],
): Promise<void> {
  const { spec } = await client.get<Pod>(resources.pods, parseKey(pod.key));
  if (spec?.nodeName) throw new ApiError('Conflict', `pod ${pod.key} was bound to a node in the meantime`);
  const remove = async (claim: ResourceClaim) => {
    const { uid, finalizers = [] } = claim.metadata!;
    const metadata = { uid, finalizers: finalizers.filter((one) => one !== allocationFinalizer) };
    try {
      await client.patch(resources.resourceClaims, parseKey(keyOf(claim)), 'merge', { metadata });
      await client.delete(resources.resourceClaims, parseKey(keyOf(claim)), { preconditions: { uid } });
    } catch (error) {
      if (!isReason(error, 'NotFound')) throw error;
    }
  };
  await Promise.all(claims.map(remove));
}
