/** Pure predicates on pods for node group scaling. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isBeingCleanedUp } from '../../controllers/shared/lost-nodes.ts';
import { isFinished } from '../../scheduler/pod-info.ts';
import { schedulerName } from '../../scheduler/pod-shape.ts';

/** The resources of a pod that terminates within this time count as available to pending pods. */
const soonMs = 60_000;

/** Whether the pod belongs to its node: a DaemonSet or the Node itself owns it. */
export function isOfNode({ metadata }: Pod): boolean {
  return metadata?.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node') ?? false;
}

/**
 * Whether a new machine might help the pod: the default scheduler has marked it unschedulable and has nominated no
 * node. Terminating, DaemonSet and static pods do not count.
 */
export function waitsForRoom(pod: Pod): boolean {
  const { metadata, spec, status } = pod;
  const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
  return (
    !spec?.nodeName &&
    !metadata?.deletionTimestamp &&
    !status?.nominatedNodeName &&
    (spec?.schedulerName ?? schedulerName) === schedulerName &&
    scheduled?.reason === 'Unschedulable' &&
    !isOfNode(pod)
  );
}

/**
 * Whether every pod belongs to its node, as DaemonSet and static pods do, or is finished and not being torn down.
 * Teardown is ignored on a silent node, whose agent may never confirm it.
 */
export function isEmpty(pods: readonly Pod[], isNodeSilent = false): boolean {
  return pods.every((pod) => isOfNode(pod) || (isFinished(pod) && (isNodeSilent || !isBeingCleanedUp(pod))));
}

/**
 * Whether the pod's deletion deadline is less than `soonMs` before or after `nowMs`. A pod that is long overdue may
 * never terminate.
 */
export function endsSoon({ metadata }: Pod, nowMs: number): boolean {
  return Math.abs(Date.parse(metadata?.deletionTimestamp ?? '') - nowMs) < soonMs;
}
