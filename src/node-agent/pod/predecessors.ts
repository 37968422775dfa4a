/**
 * A pod that was taken out of the API without waiting for this node, by a restore or a forced deletion, still runs for its
 * grace period. A successor on the same volume would be a second writer, so it waits. Pure.
 */
import { claimNames } from '../../api/meta/pod-claims.ts';
import type { WantedPod } from './types.ts';

/**
 * `strangers`: the namespaces, by UID, of pods that were found running but whose specification is unknown, so that they
 * may use any claim there. Undefined while the runtime has not been asked.
 */
export function mayMeetStranger(pod: WantedPod, strangers: ReadonlyMap<string, string> | undefined): boolean {
  if (claimNames(pod).length === 0) return false;
  return strangers === undefined || strangers.values().some((namespace) => namespace === pod.metadata.namespace);
}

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
