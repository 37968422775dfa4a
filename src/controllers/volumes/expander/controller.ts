/** Records an event when a claim requests more space and no resizer has started on the request yet. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { compareQuantities, formatQuantity, parseQuantity } from '../../../api/meta/quantity.ts';
import { resources } from '../../../api/types.ts';
import { claimSize } from '../../../api/volume-binding/facts.ts';
import { isToGrow } from '../../../api/volume-binding/growth.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import type { Runnable } from '../../runtime/control-loop.ts';

export function volumeExpanderController({ informers, recorderFor }: ControllerContext): Runnable {
  const recorder = recorderFor('volume_expand');
  const report = (claim: PersistentVolumeClaim, old?: PersistentVolumeClaim) => {
    const size = waitingFor(claim);
    if (size === undefined || (old && waitingFor(old) === size)) return;
    recorder.record(claim, 'Normal', 'ExternalExpanding', 'waiting for an external controller to expand this PVC');
  };
  const claims = informers.of<PersistentVolumeClaim>(resources.persistentVolumeClaims);
  return { run: async () => claims.addHandler({ add: report, update: report }) };
}

/**
 * Returns the requested size, or undefined if the claim is not waiting to grow or a resizer has started on this size.
 */
function waitingFor(claim: PersistentVolumeClaim): string | undefined {
  if (!isToGrow(claim)) return undefined;
  const size = claimSize(claim);
  const allocated = claim.status?.allocatedResources?.storage;
  const isTakenUp = allocated !== undefined && compareQuantities(parseQuantity(String(allocated)), size) >= 0;
  return isTakenUp ? undefined : formatQuantity(size);
}
