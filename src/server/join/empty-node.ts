/**
 * Performs one step of removing a node: cordons it, evicts its pods, and deletes the Node once it is empty. The caller
 * repeats it until it is done.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { LeaveAnswer, LeaveRequest } from './types.ts';

const mirrorAnnotation = 'kubernetes.io/config.mirror';

export interface EmptyNodeOptions {
  readonly client: ApiClient;
  /** @throws ApiError TooManyRequests while a disruption budget refuses */
  readonly evict: (pod: { readonly namespace: string; readonly name: string }) => Promise<void>;
}

export async function emptyNode(
  { client, evict }: EmptyNodeOptions,
  { node: name, force }: LeaveRequest,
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

/** Returns the pods to evict: all except finished pods, mirror pods and DaemonSet pods. */
export function podsToMove(pods: readonly Pod[]): Pod[] {
  return pods.filter(({ metadata, status }) => {
    if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return false;
    if (metadata?.annotations?.[mirrorAnnotation] !== undefined) return false;
    return !metadata?.ownerReferences?.some(({ kind, controller }) => controller && kind === 'DaemonSet');
  });
}

function keyOf({ metadata }: Pod): string {
  return `${metadata?.namespace}/${metadata?.name}`;
}
