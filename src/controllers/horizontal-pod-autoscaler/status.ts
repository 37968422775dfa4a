/** Builds an autoscaler's status. Pure. */
import type {
  HorizontalPodAutoscaler,
  HorizontalPodAutoscalerCondition,
  HorizontalPodAutoscalerStatus,
} from '../../api/generated/types/autoscaling-v2.ts';
import { withCondition } from '../shared/conditions.ts';

export type Status = HorizontalPodAutoscalerStatus;

export interface Judgement {
  readonly type: 'AbleToScale' | 'ScalingActive' | 'ScalingLimited' | 'ScaledToZero';
  readonly isTrue: boolean;
  readonly reason: string;
  readonly message: string;
}

/** Applies `changes` and the conditions in `judgements` to the current status. The last condition of each type wins. */
export function statusOf(
  { metadata, status }: HorizontalPodAutoscaler,
  changes: Partial<Status>,
  judgements: readonly Judgement[],
  nowMs: number,
): Status {
  const next: Status = {
    ...status,
    desiredReplicas: status?.desiredReplicas ?? 0,
    ...changes,
    observedGeneration: metadata?.generation,
    conditions: judgements.reduce(
      (conditions, one) => judged(conditions, one, metadata?.generation, nowMs),
      status?.conditions ?? [],
    ),
  };
  // Omit empty fields as the API server does, so that an unchanged status compares equal and is not rewritten.
  if (next.currentReplicas === 0) delete next.currentReplicas;
  return Object.fromEntries(Object.entries(next).filter(([, value]) => value !== undefined)) as unknown as Status;
}

function judged(
  conditions: HorizontalPodAutoscalerCondition[],
  { type, isTrue, reason, message }: Judgement,
  observedGeneration: number | undefined,
  nowMs: number,
): HorizontalPodAutoscalerCondition[] {
  const status = isTrue ? 'True' : 'False';
  const condition = { type, status, reason, message, ...(observedGeneration !== undefined && { observedGeneration }) };
  return withCondition(conditions, condition, nowMs);
}
