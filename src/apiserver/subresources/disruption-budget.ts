/** Decides whether PodDisruptionBudgets allow an eviction. Pure. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { ApiError } from '../../api/status.ts';

/** The limit on evictions that the disruption controller has not confirmed yet. */
const maxDisruptedPods = 2_000;
/** The delay after which a client should retry if the controller is still processing the budget. */
const retryAfterSeconds = 10;
const violation = "Cannot evict pod as it would violate the pod's disruption budget.";
const budgetResource = { group: 'policy', kind: 'poddisruptionbudget' } as const;

/**
 * `free`: no budget applies. `unready`: the pod is not ready, and the budget is either met or has the AlwaysAllow
 * policy. The pod may then be evicted without charging the budget, provided that it has not changed since this
 * decision. `charge`: the eviction must use up one of the budget's disruptions.
 */
export type Verdict =
  | { readonly type: 'free' }
  | { readonly type: 'unready' | 'charge'; readonly budget: PodDisruptionBudget };

/** @throws ApiError InternalError if several budgets match */
export function judgeEviction(pod: Pod, budgets: readonly PodDisruptionBudget[]): Verdict {
  // No budget applies to a pod that is terminating, finished or still Pending.
  if (isPastOrPending(pod)) return { type: 'free' };
  const [budget, second] = budgets.filter(({ spec }) => selectorMatches(spec?.selector, pod.metadata?.labels));
  if (!budget) return { type: 'free' };
  if (second) {
    const message = 'This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.';
    throw new ApiError('InternalError', message);
  }
  if (isReady(pod)) return { type: 'charge', budget };
  const { currentHealthy = 0, desiredHealthy = 0 } = budget.status ?? {};
  const spare = desiredHealthy > 0 && currentHealthy >= desiredHealthy;
  const always = budget.spec?.unhealthyPodEvictionPolicy === 'AlwaysAllow';
  return { type: always || spare ? 'unready' : 'charge', budget };
}

function isPastOrPending({ metadata, status }: Pod): boolean {
  return metadata?.deletionTimestamp !== undefined || ['Succeeded', 'Failed', 'Pending'].includes(status?.phase ?? '');
}

function isReady({ status }: Pod): boolean {
  return status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') ?? false;
}

/**
 * Returns the budget after one more disruption.
 *
 * @throws ApiError TooManyRequests, Forbidden
 */
export function spend(budget: PodDisruptionBudget, podName: string, now: string): PodDisruptionBudget {
  const { generation = 0, name = '' } = budget.metadata ?? {};
  const status = budget.status;
  if (!status || (status.observedGeneration ?? 0) < generation) throw stillProcessed(name);
  const { disruptionsAllowed, disruptedPods = {} } = status;
  if (disruptionsAllowed < 0) throw refused(name, 'pdb disruptions allowed is negative');
  if (Object.keys(disruptedPods).length > maxDisruptedPods) {
    throw refused(
      name,
      'DisruptedPods map too big - too many evictions not confirmed by PDB controller',
      'too many pending evictions not confirmed by PDB controller',
    );
  }
  if (disruptionsAllowed === 0) {
    const message = `The disruption budget ${name} needs ${status.desiredHealthy} healthy pods and has ${status.currentHealthy} currently`;
    throw new ApiError('TooManyRequests', violation, { causes: [{ reason: 'DisruptionBudget', message }] });
  }
  const left = disruptionsAllowed - 1;
  const conditions = left === 0 ? withoutAllowance(budget, now) : status.conditions;
  return {
    ...budget,
    status: {
      ...status,
      ...(conditions && { conditions }),
      disruptionsAllowed: left,
      disruptedPods: { ...disruptedPods, [podName]: now },
    },
  };
}

/**
 * Returns the error for an eviction whose pod has changed since the decision, or whose budget the controller has not
 * processed yet.
 */
export function stillProcessed(name: string): ApiError {
  const message = `The disruption budget ${name} is still being processed by the server.`;
  return new ApiError('TooManyRequests', violation, {
    causes: [{ reason: 'DisruptionBudget', message }],
    retryAfterSeconds,
  });
}

function refused(name: string, why: string, cause = why): ApiError {
  const message = `The disruption budget ${name} does not allow evicting pods currently: ${cause}`;
  return new ApiError('Forbidden', `poddisruptionbudget.policy "${name}" is forbidden: ${why}`, {
    ...budgetResource,
    name,
    causes: [{ reason: 'DisruptionBudget', message }],
  });
}

function withoutAllowance({ metadata, status }: PodDisruptionBudget, now: string) {
  const type = 'DisruptionAllowed';
  const conditions = status?.conditions ?? [];
  const before = conditions.find((one) => one.type === type);
  const condition = {
    type,
    status: 'False',
    reason: 'InsufficientPods',
    message: '',
    lastTransitionTime: before?.status === 'False' ? before.lastTransitionTime : now,
    observedGeneration: metadata?.generation,
  };
  return before ? conditions.map((one) => (one === before ? condition : one)) : [...conditions, condition];
}
