/**
 * Computes how many disruptions each PodDisruptionBudget allows. The eviction subresource (src/apiserver/subresources)
 * decrements that number.
 */

import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod, ReplicationController } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Reconcile, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import type { CustomResources } from '../shared/custom-resources.ts';
import { indexByLabels } from '../shared/label-index.ts';
import { controllerOf } from '../shared/owners.ts';
import { shortest } from '../shared/time.ts';
import { restMsFor } from '../workloads/burst.ts';
import { type Expected, expectedReplicas, type Owner, type Scalable } from './expected-replicas.ts';
import { needsScale, planBudget } from './plan.ts';
import { readOwners } from './read-owners.ts';
import { staleTargetsController } from './stale-targets.ts';

const workers = 4;
/** The recompute interval of a budget whose pods have a controller that is not watched or could not be read. */
const rereadMs = 30_000;
const unmanagedPods =
  'Some selected pods have no controller, so maxUnavailable and percentages cannot count them. Set minAvailable to an integer instead.';

export function disruptionController(context: ControllerContext, custom?: CustomResources): Runnable {
  const kind = {
    resource: resources.podDisruptionBudgets,
    kind: 'PodDisruptionBudget',
    component: 'controllermanager',
  };
  const loop = new ControlLoop<PodDisruptionBudget>(context, kind);
  const pods = loop.watches<Pod>(resources.pods, ({ object, old }) =>
    loop.objects
      .byNamespace(object.metadata?.namespace ?? '')
      .filter((budget) => isSelected(budget, object) || (old !== undefined && isSelected(budget, old))),
  );
  const candidatesOf = indexByLabels(pods);
  // Watch the replica counts of controllers. Scaling does not always cause a pod event, because a quota may reject the
  // new pods.
  const watchSize = <T extends Owner>(resource: GroupVersionResource) =>
    loop.watches<T>(resource, ({ object, old }) =>
      old && old.spec?.replicas !== object.spec?.replicas
        ? loop.objects.byNamespace(object.metadata?.namespace ?? '').filter(needsScale)
        : [],
    );
  const replicaSets = watchSize<ReplicaSet>(resources.replicaSets);
  const deployments = watchSize<Deployment>(resources.deployments);
  const statefulSets = watchSize<StatefulSet>(resources.statefulSets);
  const replicationControllers = watchSize<ReplicationController>(resources.replicationControllers);
  const scalable: Scalable = {
    replicaSets: (key) => replicaSets.get(key),
    deployments: (key) => deployments.get(key),
    statefulSets: (key) => statefulSets.get(key),
    replicationControllers: (key) => replicationControllers.get(key),
  };

  async function findExpected(budget: PodDisruptionBudget, selected: readonly Pod[]): Promise<[Expected, number?]> {
    if (!needsScale(budget)) return [{ replicas: selected.length }];
    if (selected.some((pod) => !controllerOf(pod)))
      loop.recorder.record(budget, 'Warning', 'UnmanagedPods', unmanagedPods);
    await custom?.synced;
    try {
      const namespace = budget.metadata?.namespace ?? '';
      const owners = await readOwners(context.client, namespace, selected, scalable, custom?.list() ?? []);
      const expected = expectedReplicas(selected, owners.scalable);
      return owners.hasUnwatched ? [expected, rereadMs] : [expected];
    } catch (error) {
      return [{ problem: `cannot read the controller of a pod: ${(error as Error).message}` }, rereadMs];
    }
  }

  const reconcile: Reconcile<PodDisruptionBudget> = async (budget) => {
    const selected = candidatesOf(budget, budget.spec?.selector?.matchLabels).filter((pod) => isSelected(budget, pod));
    const [expected, rereadAfterMs] = await findExpected(budget, selected);
    const plan = planBudget({ budget, pods: selected, expected, nowMs: loop.nowMs });
    for (const name of plan.notDeleted) {
      const pod = selected.find(({ metadata }) => metadata?.name === name)!;
      loop.recorder.record(pod, 'Warning', 'NotDeleted', "Pod was expected by PDB to be deleted but it wasn't");
    }
    // The write is conditional on the resourceVersion that was read, so it cannot overwrite a concurrent eviction.
    await loop.writeStatus(budget, plan.status);
    return { requeueAfterMs: shortest([plan.recheckAfterMs, rereadAfterMs].filter((ms) => ms !== undefined)) };
  };
  const budgets = loop.runs(workers, reconcile, { restMs: ({ status }) => restMsFor(status?.expectedPods ?? 0) });
  const staleTargets = staleTargetsController(context);
  return { run: async () => void (await Promise.all([budgets.run(), staleTargets.run()])) };
}

function isSelected({ spec }: PodDisruptionBudget, { metadata }: Pod): boolean {
  return spec?.selector !== undefined && selectorMatches(spec.selector, metadata?.labels);
}

/** @deprecated Use {@link disruptionController}. */
export class DisruptionController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, disruptionController);
  }
}
