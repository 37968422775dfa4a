/**
 * A pod that a restore or a forced deletion removed from the API still runs on this node for its grace period. A new
 * pod with the same PersistentVolumeClaim would be a second writer to the volume, so it waits until the old pod has
 * stopped. Pure.
 */
import { claimNames } from '../../api/meta/pod-claims.ts';
import type { WantedPod } from './types.ts';

/**
 * Whether the pod might share a claim with an unknown running pod. `strangers` maps the UIDs of running pods without a
 * known spec to their namespaces, in which they may use any claim. It is undefined until the runtime has been listed.
 */
export function mayMeetStranger(pod: WantedPod, strangers: ReadonlyMap<string, string> | undefined): boolean {
  if (claimNames(pod).length === 0) return false;
  return strangers === undefined || strangers.values().some((namespace) => namespace === pod.metadata.namespace);
}

/**
 * Whether a pod in `removed`, the pods that are being stopped, has the same namespace and name as `pod` or shares a
 * claim with it. Names are compared because the spec of a pod left by an earlier agent process may be unknown. Always
 * false for a pod without claims.
 */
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
