/**
 * Plans a volume's attachments: one for each node with an unfinished pod that mounts it, as far as its access modes
 * allow. Pure.
 */
import type { Node, PersistentVolume, Pod } from '../../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../../api/generated/types/storage-v1.ts';
import { hasReport } from '../../../api/kinds/node/reporting-session.ts';
import { attachmentName, volumeInUse } from '../../../api/volume-binding/attachment.ts';
import { isBeingCleanedUp } from '../../shared/lost-nodes.ts';
import { isFinished } from '../../shared/pods.ts';
import { isReady } from '../drivers/volumes-in-use.ts';

/** How long an unready or deleted node may keep a volume that none of its pods needs, as in Kubernetes. */
export const forceAfterMs = 6 * 60_000;
const outOfService = 'node.kubernetes.io/out-of-service';

export interface AttachmentWorld {
  /** The pods that name the volume's claim. Empty if the volume is not Bound or needs no attaching. */
  readonly pods: readonly Pod[];
  /** The VolumeAttachments of this volume. */
  readonly attachments: readonly VolumeAttachment[];
  readonly node: (name: string) => Node | undefined;
  /** Whether the machine of a deleted Node may still run, and so may have the volume mounted. Default false. */
  readonly mayStillRun?: (node: string) => boolean;
  readonly nowMs: number;
  /** Returns since when no pod on the node has needed the volume. Undefined means since now. */
  readonly unwantedSinceMs: (node: string) => number | undefined;
}

export interface AttachmentPlan {
  readonly attach: readonly VolumeAttachment[];
  readonly detach: readonly VolumeAttachment[];
  /**
   * Pods that must wait because the volume cannot be shared and is attached, or about to be attached, to another node.
   */
  readonly blocked: readonly Pod[];
  /** Nodes to which the volume is attached although no pod there needs it. */
  readonly unwanted: readonly string[];
  /** The delay until the next check, if no event arrives first. */
  readonly lookAgainMs: number | undefined;
}

export function planAttachments(volume: PersistentVolume, world: AttachmentWorld): AttachmentPlan {
  const { attachments } = world;
  const users = world.pods.filter((pod) => pod.spec?.nodeName !== undefined && !isFinished(pod));
  const wanted = new Set(users.map(({ spec }) => spec!.nodeName!));
  // Without a Node there is no `volumesInUse`, so only the pod shows that the agent may still be unmounting.
  const isUnmounting = (node: string) =>
    !world.node(node) && world.pods.some((pod) => pod.spec?.nodeName === node && isBeingCleanedUp(pod));
  const unwanted = attachments.filter(({ spec }) => !wanted.has(spec.nodeName) && !isUnmounting(spec.nodeName));
  const waits = unwanted
    .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
    .map((attachment) => ({ attachment, waitMs: detachWaitMs(volume, attachment, world) }));
  const missing = [...wanted].filter((node) => !attachments.some(({ spec }) => spec.nodeName === node));
  const isShared = volume.spec?.accessModes?.some((mode) => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany');
  const free = isShared ? missing : missing.slice(0, attachments.length === 0 ? 1 : 0);
  const later = waits.filter(({ waitMs }) => waitMs > 0).map(({ waitMs }) => waitMs);
  return {
    attach: free.map((node) => attachmentTo(volume, node)),
    detach: waits.filter(({ waitMs }) => waitMs <= 0).map(({ attachment }) => attachment),
    blocked: users.filter(({ spec }) => missing.includes(spec!.nodeName!) && !free.includes(spec!.nodeName!)),
    unwanted: unwanted.map(({ spec }) => spec.nodeName),
    lookAgainMs: later.length > 0 ? Math.min(...later) : undefined,
  };
}

/** Returns how long to wait before detaching, or 0 if the volume may be detached now. */
function detachWaitMs(volume: PersistentVolume, { metadata, spec }: VolumeAttachment, world: AttachmentWorld): number {
  const node = world.node(spec.nodeName);
  const { nowMs } = world;
  const leftMs = Math.max(0, (world.unwantedSinceMs(spec.nodeName) ?? nowMs) + forceAfterMs - nowMs);
  // Without a Node, the agent cannot report that it has unmounted the volume.
  if (!node) return world.mayStillRun?.(spec.nodeName) ? leftMs : 0;
  if (node.spec?.taints?.some(({ key }) => key === outOfService)) return 0;
  if (node.status?.volumesInUse?.includes(volumeInUse(volume.spec!.csi!))) {
    // A ready node releases the volume itself, so the timeout forces a detach only from an unready node.
    return isReady(node) ? forceAfterMs : leftMs;
  }
  // The Node was deleted and created again, by a user or by a late Hello, so its list may lack a mounted volume.
  const isNewer = Date.parse(node.metadata?.creationTimestamp ?? '') > Date.parse(metadata?.creationTimestamp ?? '');
  if (isNewer && !hasReport(node)) return leftMs;
  // The node does not list the volume as in use. It would do so before mounting, so the volume is not mounted.
  return 0;
}

function attachmentTo({ metadata, spec }: PersistentVolume, nodeName: string): VolumeAttachment {
  return {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'VolumeAttachment',
    metadata: { name: attachmentName(spec!.csi!, nodeName) },
    spec: { attacher: spec!.csi!.driver, nodeName, source: { persistentVolumeName: metadata!.name! } },
  };
}
