/** Pure functions for the status that a node reports for itself and its pods during shutdown. */
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import { timestampOf } from '../../api/meta/timestamp.ts';

/** Uses kubelet's exact wording, because controllers may match on it. */
export const SHUTTING_DOWN = { reason: 'KubeletNotReady', message: 'node is shutting down' } as const;

/**
 * Sets the pod's Ready condition to False if it is True, so that Services stop sending it new traffic. The rest of the
 * status is unchanged.
 */
export function notReadyForShutdown(status: PodStatus, nowMs: number): PodStatus {
  const notReady = {
    status: 'False',
    reason: 'NodeShutdown',
    message: 'The node is shutting down',
    lastTransitionTime: timestampOf(nowMs),
  };
  const conditions = (status.conditions ?? []).map((condition) =>
    condition.type === 'Ready' && condition.status === 'True' ? { ...condition, ...notReady } : condition,
  );
  return { ...status, conditions };
}
