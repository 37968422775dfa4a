/**
 * A pod that was taken out of the API without waiting for this node, by a restore or a forced deletion, still runs for its
 * grace period. A successor on the same volume would be a second writer, so it waits. Pure.
 */
import { claimNames } from '../../api/meta/pod-claims.ts';
import type { WantedPod } from './types.ts';

/** `removed`: pods that are being stopped. Of one that an earlier agent left, only the name is known. */
export function hasPredecessor(pod: WantedPod, removed: Iterable<WantedPod>): boolean {
  const claims = claimNames(pod);
  if (claims.length === 0) return false;
  const { namespace, name, uid } = pod.metadata;
  for (const other of removed) {
    if (other.metadata.namespace !== namespace || other.metadata.uid === uid) continue;
    if (other.metadata.name === name || claimNames(other).some((claim) => claims.includes(claim))) return true;
  }
  return false;
}
