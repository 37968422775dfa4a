/**
 * Checks that no eviction takes an application below its PodDisruptionBudget. As in Kubernetes, a budget is computed
 * from caches, so the check tolerates one that does not yet reflect a pod that has just failed or a workload that has
 * just grown.
 */
import type { Deployment } from '../../../src/api/generated/types/apps-v1.ts';
import type { Pod } from '../../../src/api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../../src/api/generated/types/policy-v1.ts';
import { resources, type TypedObject } from '../../../src/api/types.ts';
import type { History } from '../history.ts';
import { describe, isActive, isReady, pathOf, startsDeletion } from '../objects.ts';
import type { World } from '../world.ts';

/** The longest time that healthy masters may take to update a budget. */
const unnoticedMs = 30_000;
const sizeResources = new Set(['pods', 'replicasets', 'deployments', 'statefulsets', 'poddisruptionbudgets']);

const isHealthy = (pod: Pod | undefined) => pod !== undefined && isActive(pod) && isReady(pod);
/**
 * Returns the pod's `namespace/app`. That is also the path of its budget and its workload, because both are named after
 * the application.
 */
const applicationOf = ({ metadata }: Pod) => `${metadata?.namespace}/${metadata?.labels?.app}`;
const podsOf = (history: History, application: string) =>
  history.pods.filter((pod) => applicationOf(pod) === application);

/**
 * Returns how many pods must stay healthy. Returns 0 if the budget is relative to a workload's size, and that workload
 * is gone or controls no pod.
 */
function minimumOf(history: History, budget: PodDisruptionBudget): number {
  const { minAvailable, maxUnavailable } = budget.spec!;
  if (typeof minAvailable === 'number') return minAvailable;
  const path = pathOf(budget);
  const workload = history.get<Deployment>(resources.deployments, path) ?? history.get(resources.statefulSets, path);
  const ownerOf = (object: TypedObject | undefined) =>
    history.withUid(object?.metadata?.ownerReferences?.[0]?.uid ?? '');
  const isControlled = (pod: Pod) => ownerOf(pod) === workload || ownerOf(ownerOf(pod)) === workload;
  if (!workload || !podsOf(history, path).some(isControlled)) return 0;
  const replicas = workload.spec!.replicas!;
  const scaled = (value: number | string) =>
    typeof value === 'number' ? value : Math.ceil((Number.parseInt(value, 10) * replicas) / 100);
  return minAvailable === undefined ? replicas - scaled(maxUnavailable!) : scaled(minAvailable);
}

export function checkBudgets(world: World): void {
  const { history, events, nemesis, requests } = world;
  /** The healthy pods that were lost for any reason other than an eviction under a budget. */
  const failures: { readonly application: string; readonly atMs: number; readonly revision: number }[] = [];
  /** For each application, the revision up to which its budget accounts for all failures. */
  const noticed = new Map<string, number>();
  /** For each pod whose eviction was admitted, the value of `noticed` at that moment. */
  const admitted = new Map<string, number>();
  const minimums = new Map<string, number>();
  const formerMinimums: { readonly application: string; readonly atMs: number; readonly minimum: number }[] = [];

  const isRecent = ({ atMs }: { readonly atMs: number }) =>
    events.nowMs - atMs < unnoticedMs || world.masters.some((master) => !nemesis.isHealthy(master, unnoticedMs));

  history.onChange(({ resource }) => {
    if (!sizeResources.has(resource)) return;
    for (const budget of history.list<PodDisruptionBudget>(resources.podDisruptionBudgets)) {
      const application = pathOf(budget);
      const [former, minimum] = [minimums.get(application), minimumOf(history, budget)];
      if (former !== undefined && former < minimum)
        formerMinimums.push({ application, atMs: events.nowMs, minimum: former });
      minimums.set(application, minimum);
    }
  });

  history.on<PodDisruptionBudget>(resources.podDisruptionBudgets, ({ before, after, revision }) => {
    if (!after?.status) return;
    const application = pathOf(after);
    const { disruptedPods = {}, currentHealthy = 0 } = after.status;
    const added = Object.keys(disruptedPods).filter((name) => !before?.status?.disruptedPods?.[name]);
    for (const name of added) admitted.set(`${after.metadata?.namespace}/${name}`, noticed.get(application) ?? 0);
    if (added.length > 0) return;
    const healthy = podsOf(history, application).filter((pod) => isHealthy(pod) && !disruptedPods[pod.metadata!.name!]);
    noticed.set(application, currentHealthy <= healthy.length ? revision : 0);
  });

  history.on<Pod>(resources.pods, (change) => {
    const { key, revision, before, after } = change;
    if (!before || !isHealthy(before) || isHealthy(after)) return;
    const application = applicationOf(before);
    const budget = history.get<PodDisruptionBudget>(resources.podDisruptionBudgets, application);
    const isMarked = after?.status?.conditions?.some(({ reason }) => reason === 'EvictionByEvictionAPI');
    const isEvicted = isMarked && startsDeletion(change) && requests.deleters(key).join() === 'eviction';
    if (!budget || !isEvicted) return void failures.push({ application, revision, atMs: events.nowMs });
    const isRelevant = (one: { readonly application: string; readonly atMs: number }) =>
      one.application === application && isRecent(one);
    const noticedUpTo = admitted.get(pathOf(before)) ?? noticed.get(application) ?? 0;
    const unnoticed = failures.filter((one) => isRelevant(one) && one.revision > noticedUpTo).length;
    const former = formerMinimums.filter(isRelevant).map(({ minimum }) => minimum);
    const needed = Math.min(minimums.get(application)!, ...former);
    const healthy = podsOf(history, application).filter(isHealthy).length;
    if (healthy + unnoticed < needed)
      world.violation(
        'disruption budget',
        `${describe(before)} is evicted, leaving ${healthy} of the ${needed} that ${application} needs`,
      );
  });
}
