/** Determines whether the devices of an allocated claim are ready for its pods to be bound (KEP-5007). Pure. */
import type { ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { isConditionTrue } from '../../../api/meta/conditions.ts';
import { allocatedDevices, shareKey } from '../../../api/meta/device-claims.ts';

export const defaultBindingTimeoutMs = 600_000;

export type BindingState =
  | { readonly type: 'ready' }
  | { readonly type: 'pending'; readonly leftMs: number }
  | { readonly type: 'failed'; readonly message: string };

/**
 * Returns whether the claim's devices are ready, pending or failed. The timeout counts from the allocation, so it does
 * not restart under a new leader.
 */
export function bindingState(claim: ResourceClaim, nowMs: number, timeoutMs: number): BindingState {
  const name = claim.metadata?.name;
  let isReady = true;
  for (const device of allocatedDevices(claim)) {
    if (!device.bindingConditions?.length) continue;
    const conditions = claim.status?.devices?.find((one) => shareKey(one) === shareKey(device))?.conditions;
    const failure = conditions?.find(
      ({ type, status }) => status === 'True' && device.bindingFailureConditions?.includes(type),
    );
    if (failure) {
      const why = `reason=${failure.reason}, message=${JSON.stringify(failure.message ?? '')}`;
      return { type: 'failed', message: `device binding failed: claim=${name}, ${why}` };
    }
    isReady &&= device.bindingConditions.every((type) => isConditionTrue(conditions, type));
  }
  if (isReady) return { type: 'ready' };
  const allocatedMs = Date.parse(claim.status?.allocation?.allocationTimestamp ?? '') || nowMs;
  const leftMs = Math.min(timeoutMs, allocatedMs + timeoutMs - nowMs);
  return leftMs > 0
    ? { type: 'pending', leftMs }
    : { type: 'failed', message: `device binding timeout: claim=${name}` };
}
