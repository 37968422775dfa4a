/** Plans the leader's next step in taking movable volumes from a lost node. Pure. */
import type { LeaseRecord } from './record.ts';
import { leaseMs, marginMs } from './terms.ts';

export interface LeasedPod {
  /** Whether the pod has finished, so that its containers will not run again. */
  readonly isOver: boolean;
  /** The PersistentVolumes that the pod uses. */
  readonly volumes: readonly string[];
}

export interface TakeoverView<P extends LeasedPod> {
  readonly record: LeaseRecord;
  /** Whether the node's Ready condition is Unknown while another node is Ready. */
  readonly isLost: boolean;
  /**
   * How long this leader has known of the revocation, by its monotonic clock. Time under an earlier leader does not
   * count.
   */
  readonly knownForMs: number;
  /** The node's pods that have the `trimast.io/VolumesLeased` condition. */
  readonly pods: readonly P[];
  /** PersistentVolumes that are attached to the node, or may be. */
  readonly attached: readonly string[];
}

export type TakeoverStep<P> =
  | { readonly do: 'nothing' }
  /** Stop granting leases to the node. */
  | { readonly do: 'revoke' }
  | { readonly do: 'wait'; readonly leftMs: number }
  /** All leases have expired. Record that, along with the volumes that are free. */
  | { readonly do: 'free'; readonly volumes: readonly string[] }
  /** Force-delete these pods, then delete these volumes' attachments. */
  | { readonly do: 'take'; readonly pods: readonly P[]; readonly volumes: readonly string[] }
  /** Grant leases to the node again. */
  | { readonly do: 'open' };

export function planTakeover<P extends LeasedPod>(view: TakeoverView<P>): TakeoverStep<P> {
  const { record, isLost, knownForMs, pods, attached } = view;
  const left = pods.filter(({ isOver }) => !isOver);
  const used = new Set(pods.flatMap(({ volumes }) => volumes));
  if (record.state === 'open') {
    const isHeld = left.length > 0 || attached.some((volume) => used.has(volume));
    return { do: isLost && isHeld ? 'revoke' : 'nothing' };
  }
  if (record.state === 'revoked') {
    const leftMs = leaseMs + marginMs - knownForMs;
    return leftMs > 0 ? { do: 'wait', leftMs } : { do: 'free', volumes: [...used] };
  }
  const free = record.volumes ?? [];
  // Records the volumes before their pods are deleted, because only the pods identify them.
  if ([...used].some((volume) => !free.includes(volume)))
    return { do: 'free', volumes: [...new Set([...free, ...used])] };
  const volumes = free.filter((volume) => attached.includes(volume));
  return left.length > 0 || volumes.length > 0 ? { do: 'take', pods: left, volumes } : { do: 'open' };
}
