/**
 * Distinguishes a target that its autoscaler scaled to zero from one that a user paused by scaling it to zero. Pure.
 */
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { Judgement } from './status.ts';

export function zeroJudgement(isTrue: boolean): Judgement {
  const [reason, verb] = isTrue ? ['ScaledToZero', 'scaled'] : ['NotScaledToZero', 'did not scale'];
  return { type: 'ScaledToZero', isTrue, reason, message: `the HPA controller ${verb} the workload to zero` };
}

export function isMarkedZero({ status }: HorizontalPodAutoscaler): boolean {
  return status?.conditions?.some((one) => one.type === 'ScaledToZero' && one.status === 'True') ?? false;
}

/**
 * Whether the autoscaler may scale up a target that has no replicas. It may if it scaled the target to zero itself,
 * which the ScaledToZero condition records. Older versions do not set that condition, so a `desiredReplicas` of zero
 * also counts after a rescale or with `minReplicas: 0`, unless the status reports ScalingDisabled.
 */
export function ownsZero(autoscaler: HorizontalPodAutoscaler): boolean {
  if (isMarkedZero(autoscaler)) return true;
  const { spec, status } = autoscaler;
  const isPaused = status?.conditions?.some(({ reason }) => reason === 'ScalingDisabled');
  if (isPaused || (status?.desiredReplicas ?? 0) > 0) return false;
  return spec?.minReplicas === 0 || status?.lastScaleTime !== undefined;
}
