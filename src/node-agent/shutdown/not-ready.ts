/** What a node that shuts down reports of itself and of its pods. Pure. */
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import { timestampOf } from '../../api/meta/timestamp.ts';

/** In kubelet's words, which other controllers look for. */
export const SHUTTING_DOWN = { reason: 'KubeletNotReady', message: 'node is shutting down' } as const;

/** Takes the pod out of its Services' endpoints. Its containers still run. */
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
