/** Identifies pods that no other component will remove. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished, podCondition } from '../shared/pods.ts';

/** @deprecated Import it from `../shared/lost-nodes.ts`. */
export { isOutOfService } from '../shared/lost-nodes.ts';

/**
 * The time, beyond a pod's grace period, in which the agent of a deleted Node must learn of the pod's deletion and stop
 * it. It covers a change of leader and the agent's reconnection.
 */
export const stopMarginMs = 40_000;

/**
 * Returns when this controller requested that the agent stop the pod, or undefined if it has not. The time is stored in
 * the pod's DisruptionTarget condition, so that the next leader knows it.
 */
export function stopRequestedMs(pod: Pod): number | undefined {
  const target = podCondition(pod, 'DisruptionTarget');
  if (target?.status !== 'True' || target.reason !== 'DeletionByPodGC') return undefined;
  return Date.parse(target.lastTransitionTime ?? '') || 0;
}

/**
 * Returns the deadline for the agent to stop the pod. Returns undefined until the pod has this controller's
 * DisruptionTarget condition and is being deleted. An agent starts the grace period only when it learns of the
 * deletion, so the deadline is not based on `deletionTimestamp` alone.
 */
export function stoppedByMs(pod: Pod): number | undefined {
  const requestedMs = stopRequestedMs(pod);
  const { deletionTimestamp, deletionGracePeriodSeconds = 0 } = pod.metadata!;
  if (requestedMs === undefined || !deletionTimestamp) return undefined;
  return Math.max(requestedMs + deletionGracePeriodSeconds * 1000, Date.parse(deletionTimestamp)) + stopMarginMs;
}

/** Terminated pods beyond the limit: evicted ones first, then the oldest. */
export function surplusTerminated(pods: readonly Pod[], limit: number): Pod[] {
  const terminated = pods.filter((pod) => isFinished(pod) && !isDeleting(pod));
  const createdMs = (pod: Pod) => Date.parse(pod.metadata?.creationTimestamp ?? '') || 0;
  const rank = ({ status }: Pod) => (status?.reason === 'Evicted' ? 0 : 1);
  return terminated
    .sort((a, b) => rank(a) - rank(b) || createdMs(a) - createdMs(b))
    .slice(0, Math.max(0, terminated.length - limit));
}

/** Whether the pod is terminating but was never bound, so that no agent will confirm that it has stopped. */
export function isUnassignedAndDeleted(pod: Pod): boolean {
  return isDeleting(pod) && !pod.spec?.nodeName;
}
