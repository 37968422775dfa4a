/** Computes a target's desired replica count from its scale, its pods and the metrics. Pure. */
import type { Scale } from '../../api/generated/types/autoscaling-v1.ts';
import type { HorizontalPodAutoscaler, MetricStatus } from '../../api/generated/types/autoscaling-v2.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { timestamp } from '../shared/time.ts';
import { type Past, remember, restrain } from './behavior.ts';
import { type Proposal, propose, type Refusal } from './proposals.ts';
import type { Reading } from './readings.ts';
import { type Judgement, type Status, statusOf } from './status.ts';
import { isMarkedZero, ownsZero, zeroJudgement } from './zero.ts';

export interface AutoscalerView {
  readonly autoscaler: HorizontalPodAutoscaler;
  readonly scale: Scale;
  /** The pods that the scale selects, or the reason why they cannot be determined. */
  readonly selection: { readonly pods: readonly Pod[] } | SelectionProblem;
  /** One reading per metric in the spec. Empty if {@link followsMetrics} is false or the pods cannot be determined. */
  readonly readings: readonly Reading[];
  /** The autoscaler's history. Undefined on a leader's first evaluation, unless a stabilization window was saved. */
  readonly past: Past | undefined;
  readonly nowMs: number;
}

export interface SelectionProblem {
  /** The `reason` for the Event. It can differ from `reason` below, which is for the condition. */
  readonly event: string;
  readonly reason: string;
  readonly message: string;
  readonly error: string;
}

export interface Warning {
  readonly reason: string;
  readonly message: string;
}

export interface AutoscalerPlan {
  /** The replica count to write and the reason, or undefined if no change is needed. */
  readonly rescale: { readonly replicas: number; readonly reason: string } | undefined;
  /**
   * The status to write if there is no rescale. After a rescale attempt, `rescaled` or `unableToScale` builds on it.
   */
  readonly status: Status;
  readonly warnings: readonly Warning[];
  /** Each metric's recommendation, or undefined for an unusable metric. Absent if no metrics were evaluated. */
  readonly proposed?: readonly (number | undefined)[];
  readonly past: Past;
}

export const emptyPast: Past = { recommendations: [], changes: [] };

const gotScale: Judgement = {
  type: 'AbleToScale',
  isTrue: true,
  reason: 'SucceededGetScale',
  message: "the HPA controller was able to get the target's current scale",
};

/**
 * Whether metrics decide the replica count. They do not if the count is outside the limits, or a user has paused
 * scaling by setting it to zero.
 */
export function followsMetrics(autoscaler: HorizontalPodAutoscaler, scale: Scale): boolean {
  const { spec } = autoscaler;
  const current = scale.spec?.replicas ?? 0;
  if (current === 0 && !ownsZero(autoscaler)) return false;
  return current >= (spec?.minReplicas ?? 1) && current <= (spec?.maxReplicas ?? 0);
}

export function planAutoscaler(view: AutoscalerView): AutoscalerPlan {
  const { autoscaler, scale, nowMs } = view;
  const plan = planSize(view);
  if (!isMarkedZero(autoscaler) || (scale.spec?.replicas ?? 0) === 0) return plan;
  // The target is no longer at zero: another client scaled it up, or the write of zero failed.
  return { ...plan, status: statusOf({ ...autoscaler, status: plan.status }, {}, [zeroJudgement(false)], nowMs) };
}

function planSize(view: AutoscalerView): AutoscalerPlan {
  const { autoscaler, scale, nowMs } = view;
  const { minReplicas = 1, maxReplicas = 0 } = autoscaler.spec ?? {};
  const current = scale.spec?.replicas ?? 0;
  // Seed the history with the current size, so that a new leader does not scale down before a full window has passed.
  const past = view.past ?? { ...emptyPast, recommendations: [{ atMs: nowMs, replicas: current }] };
  if (followsMetrics(autoscaler, scale)) return planByMetrics(view, past);

  const settled = (desiredReplicas: number, judgements: readonly Judgement[]): Status =>
    statusOf(autoscaler, { currentReplicas: current, desiredReplicas, currentMetrics: undefined }, judgements, nowMs);
  if (current === 0 && !ownsZero(autoscaler)) {
    const disabled: Judgement = {
      type: 'ScalingActive',
      isTrue: false,
      reason: 'ScalingDisabled',
      message: 'scaling is disabled since the replica count of the target is zero',
    };
    return { rescale: undefined, status: settled(0, [gotScale, disabled]), warnings: [], past };
  }
  const isAbove = current > maxReplicas;
  const reason = `Current number of replicas ${isAbove ? 'above Spec.MaxReplicas' : 'below Spec.MinReplicas'}`;
  const replicas = isAbove ? maxReplicas : minReplicas;
  return { rescale: { replicas, reason }, status: settled(current, [gotScale]), warnings: [], past };
}

function planByMetrics(view: AutoscalerView, past: Past): AutoscalerPlan {
  const { autoscaler, scale, selection, nowMs } = view;
  const { minReplicas = 1, maxReplicas = 0, metrics = [], behavior } = autoscaler.spec ?? {};
  const current = scale.spec?.replicas ?? 0;
  const refuse = (warnings: readonly Warning[], { reason, message }: Warning, currentMetrics?: MetricStatus[]) => {
    const inactive: Judgement = { type: 'ScalingActive', isTrue: false, reason, message };
    const status = statusOf(autoscaler, { currentReplicas: current, currentMetrics }, [gotScale, inactive], nowMs);
    return { rescale: undefined, status, warnings, past };
  };
  if (!('pods' in selection)) {
    const { event, error } = selection;
    return refuse([{ reason: event, message: error }, failedCompute(error)], selection);
  }

  const running = scale.status?.replicas ?? 0;
  const target = { autoscaler, current, running, pods: selection.pods, nowMs };
  const answers = metrics.map((metric, index) => {
    const reading = view.readings[index] ?? { problem: 'the metric was not read' };
    return propose(metric, reading, target);
  });
  const refusals = answers.filter(isRefusal);
  const proposed = answers.map((one) => (isRefusal(one) ? undefined : one.replicas));
  const highest = answers.reduce<Proposal | undefined>(
    (most, one) => (isRefusal(one) || (most && most.replicas >= one.replicas) ? most : one),
    undefined,
  );
  const currentMetrics = answers.map((one) => (isRefusal(one) ? { type: '' } : one.status));
  const warnings: Warning[] = refusals.map(({ reason, message }) => ({ reason, message }));
  const [first] = refusals;
  // An unreadable metric might recommend more replicas, so incomplete metrics may only scale up.
  if (!highest || (first && highest.replicas < current)) {
    const count = `${refusals.length} invalid out of ${metrics.length}`;
    const error = `invalid metrics (${count}), first error is: ${first?.error ?? 'the autoscaler has no metrics'}`;
    const reason = first?.reason ?? 'InvalidMetricSourceType';
    const message = `the HPA was unable to compute the replica count: ${first?.message ?? 'there are no metrics'}`;
    return { ...refuse([...warnings, failedCompute(error)], { reason, message }, currentMetrics), proposed };
  }

  const wanted = highest.replicas;
  const { replicas, stabilized, limited } = restrain(behavior, {
    minReplicas,
    maxReplicas,
    current,
    wanted,
    past,
    nowMs,
  });
  const judgements: Judgement[] = [
    {
      type: 'AbleToScale',
      isTrue: true,
      ...(stabilized ?? { reason: 'ReadyForNewScale', message: 'recommended size matches current size' }),
    },
    {
      type: 'ScalingActive',
      isTrue: true,
      reason: 'ValidMetricFound',
      message: `the HPA was able to successfully calculate a replica count from ${highest.name}`,
    },
    {
      type: 'ScalingLimited',
      isTrue: limited !== undefined,
      ...(limited ?? { reason: 'DesiredWithinRange', message: 'the desired count is within the acceptable range' }),
    },
  ];
  const stable = stabilized?.message ?? '';
  const reason =
    wanted > current ? `${highest.name} above target` : wanted < current ? 'All metrics below target' : stable;
  return {
    rescale: replicas === current ? undefined : { replicas, reason },
    status: statusOf(
      autoscaler,
      { currentReplicas: current, desiredReplicas: current, currentMetrics },
      judgements,
      nowMs,
    ),
    warnings,
    proposed,
    past: remember(behavior, past, { recommendations: [{ atMs: nowMs, replicas: wanted }] }, nowMs),
  };
}

const failedCompute = (message: string): Warning => ({ reason: 'FailedComputeMetricsReplicas', message });

function isRefusal(answer: Proposal | Refusal): answer is Refusal {
  return 'error' in answer;
}

/** Returns the status and history after a successful rescale. */
export function rescaled(
  { autoscaler, scale, nowMs }: Pick<AutoscalerView, 'autoscaler' | 'scale' | 'nowMs'>,
  { status, past }: AutoscalerPlan,
  replicas: number,
): { readonly status: Status; readonly past: Past } {
  const done: Judgement = {
    type: 'AbleToScale',
    isTrue: true,
    reason: 'SucceededRescale',
    message: `the HPA controller was able to update the target scale to ${replicas}`,
  };
  const by = replicas - (scale.spec?.replicas ?? 0);
  return {
    status: statusOf(
      { ...autoscaler, status },
      { desiredReplicas: replicas, lastScaleTime: timestamp(nowMs) },
      [done, zeroJudgement(replicas === 0)],
      nowMs,
    ),
    past: remember(autoscaler.spec?.behavior, past, { changes: [{ atMs: nowMs, by }] }, nowMs),
  };
}

/** Returns the status after a failed read or write of the scale. */
export function unableToScale(
  autoscaler: HorizontalPodAutoscaler,
  attempted: 'read' | 'write',
  error: string,
  nowMs: number,
): Status {
  const isRead = attempted === 'read';
  const judgement: Judgement = {
    type: 'AbleToScale',
    isTrue: false,
    reason: isRead ? 'FailedGetScale' : 'FailedUpdateScale',
    message: `the HPA controller was unable to ${isRead ? "get the target's current scale" : 'update the target scale'}: ${error}`,
  };
  return statusOf(autoscaler, {}, [judgement], nowMs);
}
