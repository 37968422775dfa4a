/**
 * Performs one step of removing a node: cordons it, evicts its pods, and deletes the Node once it is empty and its
 * volumes are detached. Without `force`, a pod that has no controller blocks the step. With `force`, pods are deleted
 * instead of evicted, and by default the volumes are not awaited. The caller repeats the step until it is done, and
 * sets the time limit.
 */
import type { Node, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import type { VolumeAttachment } from '../../api/generated/types/storage-v1.ts';
import { claimNames } from '../../api/meta/pod-claims.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import { isBeingCleanedUp, wasLost } from '../../controllers/shared/lost-nodes.ts';
import { isFinished } from '../../controllers/shared/pods.ts';
import type { LeaveAnswer, LeaveRequest } from './types.ts';

const mirrorAnnotation = 'kubernetes.io/config.mirror';

export interface EmptyNodeOptions {
  readonly client: ApiClient;
  /** @throws ApiError TooManyRequests while a disruption budget refuses */
  readonly evict: (pod: { readonly namespace: string; readonly name: string }) => Promise<void>;
}

export async function emptyNode(
  { client, evict }: EmptyNodeOptions,
  { node: name, force, waitsForVolumes = !force }: LeaveRequest,
): Promise<LeaveAnswer> {
  const node = await client.get<Node>(resources.nodes, { name }).catch((error: unknown) => {
    if (isReason(error, 'NotFound')) return undefined;
    throw error;
  });
  if (!node) return { done: true, pods: [], unmanaged: [] };
  const { items } = await client.list<Pod>(resources.pods, { fieldSelector: `spec.nodeName=${name}` });
  const pods = podsToMove(items);
  const unmanaged = pods.filter((pod) => !pod.metadata?.ownerReferences?.some(({ controller }) => controller));
  if (unmanaged.length > 0 && !force) return { done: false, pods: [], unmanaged: unmanaged.map(keyOf) };
  if (!node.spec?.unschedulable)
    await client.patch(resources.nodes, { name }, 'merge', { spec: { unschedulable: true } });
  if (pods.length === 0) {
    // Waits for the cleanup, because deleting the Node first would delay the detach of its volumes by minutes. There is
    // no wait for a lost node.
    const waiting = waitsForVolumes && !wasLost(node) ? await pendingCleanup(client, name, items) : undefined;
    if (waiting) return { ...waiting, isCleaningUp: true };
    await client.delete(resources.nodes, { name });
    return { done: true, pods: [], unmanaged: [] };
  }
  const left = await Promise.all(
    pods.map(async (pod) => {
      if (pod.metadata?.deletionTimestamp) return `${keyOf(pod)}: it is terminating`;
      const { namespace = '', name: podName = '' } = pod.metadata ?? {};
      try {
        if (force) await client.delete(resources.pods, { namespace, name: podName });
        else await evict({ namespace, name: podName });
        return `${keyOf(pod)}: it is terminating`;
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        return error.reason === 'NotFound' ? undefined : `${keyOf(pod)}: ${error.message}`;
      }
    }),
  );
  return { done: false, pods: left.filter((one) => one !== undefined), unmanaged: [] };
}

/** Returns what a node without pods to evict still has to release, or undefined if there is nothing. */
async function pendingCleanup(client: ApiClient, node: string, pods: readonly Pod[]): Promise<LeaveAnswer | undefined> {
  const stopped = pods
    .filter((pod) => isBeingCleanedUp(pod) && !staysOnNode(pod))
    .map((pod) => `${keyOf(pod)}: it has stopped, and the agent has not yet confirmed its cleanup`);
  if (stopped.length > 0) return { done: false, pods: stopped, unmanaged: [] };
  const { items } = await client.list<VolumeAttachment>(resources.volumeAttachments);
  const attached = items.filter(({ spec }) => spec.nodeName === node);
  if (attached.length === 0) return undefined;
  const staying = pods.filter((pod) => staysOnNode(pod) && !isFinished(pod));
  const needed = await volumesOf(client, staying);
  const attachments = attached.flatMap(({ metadata, spec, status }) => {
    const volume = spec.source.persistentVolumeName;
    // The attachment controller detaches only PersistentVolumes, and only those that no pod on the node needs.
    if (volume === undefined || needed.has(volume)) return [];
    const error = status?.detachError?.message;
    return `volume ${volume}: it is not detached yet (VolumeAttachment ${metadata?.name})${error ? `: ${error}` : ''}`;
  });
  return attachments.length > 0 ? { done: false, pods: attachments, attachments, unmanaged: [] } : undefined;
}

/** Returns the names of the PersistentVolumes to which the pods' claims are bound. */
async function volumesOf(client: ApiClient, pods: readonly Pod[]): Promise<Set<string>> {
  const keys = pods.flatMap((pod) => claimNames(pod).map((name) => ({ namespace: pod.metadata?.namespace, name })));
  const claims = await Promise.all(
    keys.map((key) => gone(client.get<PersistentVolumeClaim>(resources.persistentVolumeClaims, key))),
  );
  return new Set(claims.flatMap((claim) => claim?.spec?.volumeName ?? []));
}

/** Returns the pods to evict: all except finished pods, mirror pods and DaemonSet pods. */
export function podsToMove(pods: readonly Pod[]): Pod[] {
  return pods.filter((pod) => !isFinished(pod) && !staysOnNode(pod));
}

/** Whether the pod is a mirror pod or a DaemonSet pod. */
function staysOnNode({ metadata }: Pod): boolean {
  if (metadata?.annotations?.[mirrorAnnotation] !== undefined) return true;
  return metadata?.ownerReferences?.some(({ kind, controller }) => controller && kind === 'DaemonSet') ?? false;
}

function keyOf({ metadata }: Pod): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
