/** An eviction never takes an application below its PodDisruptionBudget. */
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../../src/api/generated/types/policy-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { describe, isActive, isReady, pathOf } from '../objects.ts';
import type { World } from '../world.ts';

/**
 * As in Kubernetes, a budget is computed from a cache, so it may not yet reflect a pod that failed within this time.
 */
const unnoticedMs = 30_000;

const isHealthy = (pod: Pod | undefined) => pod !== undefined && isActive(pod) && isReady(pod);
/**
 * Returns the pod's `namespace/app`. That is also the path of its budget, because budgets are named after the
 * application that they select.
 */
const applicationOf = ({ metadata }: Pod) => `${metadata?.namespace}/${metadata?.labels?.app}`;

export function checkBudgets(world: World): void {
  const { history, events } = world;
  /** The healthy pods that were lost for any reason other than an eviction under a budget. */
  const failures: { readonly application: string; readonly atMs: number }[] = [];

  history.on<Pod>(resources.pods, ({ before, after }) => {
    if (!before || !isHealthy(before) || isHealthy(after)) return;
    const application = applicationOf(before);
    const budget = history.get<PodDisruptionBudget>(resources.podDisruptionBudgets, application);
    const isEvicted = after?.status?.conditions?.some(({ reason }) => reason === 'EvictionByEvictionAPI');
    if (!budget || !isEvicted) return void failures.push({ application, atMs: events.nowMs });
    const healthy = history.pods.filter((pod) => applicationOf(pod) === application && isHealthy(pod)).length;
    const unnoticed = failures.filter(
      (one) => one.application === application && events.nowMs - one.atMs < unnoticedMs,
    );
    if (healthy + unnoticed.length < Number(budget.spec?.minAvailable))
      world.violation(
        'disruption budget',
        `${describe(before)} is evicted, leaving ${healthy} of the ${budget.spec?.minAvailable} that ${pathOf(budget)} needs`,
      );
  });
}
