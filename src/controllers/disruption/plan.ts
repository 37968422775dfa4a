/** Computes the status of a PodDisruptionBudget. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { Condition } from '../../api/generated/types/meta-v1.ts';
import type { PodDisruptionBudget, PodDisruptionBudgetStatus } from '../../api/generated/types/policy-v1.ts';
import { scaledValue } from '../../api/meta/int-or-string.ts';
import { isDeleting } from '../shared/owners.ts';
import { isReady } from '../shared/pods.ts';
import { timestamp } from '../shared/time.ts';

/** How long an admitted eviction counts against the budget if its pod's deletion has not begun. */
export const deletionTimeoutMs = 120_000;

export interface BudgetView {
  readonly budget: PodDisruptionBudget;
  /** The pods that the budget selects. */
  readonly pods: readonly Pod[];
  /**
   * The total desired replicas of these pods' controllers, or the reason why it is unknown. It is ignored unless
   * `needsScale` is true for the budget.
   */
  readonly expected: { readonly replicas: number } | { readonly problem: string };
  readonly nowMs: number;
}

export interface BudgetPlan {
  readonly status: PodDisruptionBudgetStatus;
  /** The time until the earliest admitted eviction stops counting, or undefined if none counts. */
  readonly recheckAfterMs: number | undefined;
  /** The names of the pods whose eviction was admitted but that were not deleted in time. */
  readonly notDeleted: readonly string[];
}

export function planBudget(view: BudgetView): BudgetPlan {
  const { budget, pods, nowMs } = view;
  const { disruptedPods, recheckAfterMs, notDeleted } = planDisrupted(view);
  const wanted = wantedOf(view);
  if ('problem' in wanted) return { ...failSafe(view, wanted.problem), recheckAfterMs, notDeleted };
  const currentHealthy = pods.filter(
    (pod) => !isDeleting(pod) && isReady(pod) && !Object.hasOwn(disruptedPods, pod.metadata!.name!),
  ).length;
  const { expectedPods, desiredHealthy } = wanted;
  const disruptionsAllowed = expectedPods > 0 ? Math.max(0, currentHealthy - desiredHealthy) : 0;
  const enough = disruptionsAllowed > 0;
  const status: PodDisruptionBudgetStatus = {
    observedGeneration: budget.metadata?.generation,
    ...(Object.keys(disruptedPods).length > 0 && { disruptedPods }),
    disruptionsAllowed,
    currentHealthy,
    desiredHealthy,
    expectedPods,
    conditions: withCondition(budget, enough, enough ? 'SufficientPods' : 'InsufficientPods', '', nowMs),
  };
  return { status, recheckAfterMs, notDeleted };
}

/** Whether the budget depends on the desired replicas of its pods' controllers. */
export function needsScale({ spec }: PodDisruptionBudget): boolean {
  return spec?.maxUnavailable !== undefined || typeof spec?.minAvailable === 'string';
}

function wantedOf({ budget, pods, expected }: BudgetView): Wanted | { readonly problem: string } {
  const { minAvailable, maxUnavailable } = budget.spec ?? {};
  if (typeof minAvailable === 'number' && maxUnavailable === undefined)
    return { expectedPods: pods.length, desiredHealthy: minAvailable };
  if (minAvailable === undefined && maxUnavailable === undefined) return { expectedPods: 0, desiredHealthy: 0 };
  if ('problem' in expected) return expected;
  const { replicas } = expected;
  const desiredHealthy =
    maxUnavailable === undefined
      ? (scaledValue(minAvailable!, replicas, true) ?? 0)
      : Math.max(0, replicas - (scaledValue(maxUnavailable, replicas, true) ?? 0));
  return { expectedPods: replicas, desiredHealthy };
}

interface Wanted {
  readonly expectedPods: number;
  readonly desiredHealthy: number;
}

/** Allows no disruptions while the expected number of pods is unknown. */
function failSafe({ budget, nowMs }: BudgetView, problem: string): { readonly status: PodDisruptionBudgetStatus } {
  const { currentHealthy = 0, desiredHealthy = 0, expectedPods = 0, disruptedPods } = budget.status ?? {};
  return {
    status: {
      observedGeneration: budget.metadata?.generation,
      ...(disruptedPods && { disruptedPods }),
      disruptionsAllowed: 0,
      currentHealthy,
      desiredHealthy,
      expectedPods,
      conditions: withCondition(budget, false, 'SyncFailed', problem, nowMs),
    },
  };
}

function planDisrupted({ budget, pods, nowMs }: BudgetView) {
  const disruptedPods: Record<string, string> = {};
  const notDeleted: string[] = [];
  let recheckAtMs = Number.POSITIVE_INFINITY;
  for (const pod of pods) {
    const name = pod.metadata!.name!;
    const since = budget.status?.disruptedPods?.[name];
    if (since === undefined || isDeleting(pod)) continue;
    const untilMs = Date.parse(since) + deletionTimeoutMs;
    if (untilMs <= nowMs) {
      notDeleted.push(name);
      continue;
    }
    disruptedPods[name] = since;
    recheckAtMs = Math.min(recheckAtMs, untilMs);
  }
  const recheckAfterMs = Number.isFinite(recheckAtMs) ? recheckAtMs - nowMs : undefined;
  return { disruptedPods, recheckAfterMs, notDeleted };
}

function withCondition(
  { metadata, status }: PodDisruptionBudget,
  allowed: boolean,
  reason: string,
  message: string,
  nowMs: number,
): Condition[] {
  const type = 'DisruptionAllowed';
  const conditions = status?.conditions ?? [];
  const before = conditions.find((condition) => condition.type === type);
  const value = allowed ? 'True' : 'False';
  const condition: Condition = {
    type,
    status: value,
    reason,
    message,
    observedGeneration: metadata?.generation,
    lastTransitionTime: before?.status === value ? before.lastTransitionTime : timestamp(nowMs),
  };
  return before ? conditions.map((one) => (one === before ? condition : one)) : [...conditions, condition];
}
