/** Works out how many pods each PodDisruptionBudget can spare; evictions take from that (src/apiserver/subresources). */
import type { Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod, ReplicationController } from '../../api/generated/types/core-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import { selectorMatches } from '../../api/meta/label-selector.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Reconcile, type Runnable } from '../runtime/control-loop.ts';
import { indexByLabels } from '../shared/label-index.ts';
import { restMsFor } from '../workloads/burst.ts';
import { expectedReplicas, type Scalable } from './expected-replicas.ts';
import { planBudget } from './plan.ts';

const workers = 4;

export function disruptionController(context: ControllerContext): Runnable {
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
  const replicaSets = loop.watches<ReplicaSet>(resources.replicaSets);
  const deployments = loop.watches<Deployment>(resources.deployments);
  const statefulSets = loop.watches<StatefulSet>(resources.statefulSets);
  const replicationControllers = loop.watches<ReplicationController>(resources.replicationControllers);
  const scalable: Scalable = {
    replicaSets: (key) => replicaSets.get(key),
    deployments: (key) => deployments.get(key),
    statefulSets: (key) => statefulSets.get(key),
    replicationControllers: (key) => replicationControllers.get(key),
  };

  const reconcile: Reconcile<PodDisruptionBudget> = async (budget) => {
    const selected = candidatesOf(budget, budget.spec?.selector?.matchLabels).filter((pod) => isSelected(budget, pod));
    const expected = expectedReplicas(selected, scalable);
    const plan = planBudget({ budget, pods: selected, expected, nowMs: loop.nowMs });
    for (const name of plan.notDeleted) {
      const pod = selected.find(({ metadata }) => metadata?.name === name)!;
      loop.recorder.record(pod, 'Warning', 'NotDeleted', "Pod was expected by PDB to be deleted but it wasn't");
    }
    // With the version that was judged: an eviction that took from it meanwhile must not be forgotten.
    await loop.writeStatus(budget, plan.status);
    return { requeueAfterMs: plan.recheckAfterMs };
  };
  return loop.runs(workers, reconcile, { restMs: ({ status }) => restMsFor(status?.expectedPods ?? 0) });
}

function isSelected({ spec }: PodDisruptionBudget, { metadata }: Pod): boolean {
  return spec?.selector !== undefined && selectorMatches(spec.selector, metadata?.labels);
}
