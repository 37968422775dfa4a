/** Maintains the desired number of pods for each ReplicaSet or ReplicationController. */

import type { ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { selects } from '../shared/label-selector.ts';
import { controllerOf, ownerIndexers } from '../shared/owners.ts';
import { CreateWindow } from '../workloads/create-window.ts';
import { PodControl } from '../workloads/pod-control.ts';
import { podOfTemplate } from '../workloads/pod-of-template.ts';
import type { ReplicaKind } from './kinds.ts';
import { observeAges } from './monitor.ts';
import { planReplicaSet, restMsOf, withFailure } from './plan.ts';

const workers = 32;
/**
 * The retry interval of a ReplicaSet that is not yet allowed to create pods. It is only a fallback: `CreateWindow`
 * requeues the ReplicaSet as soon as creation is allowed.
 */
const windowRetryMs = 10_000;

export function replicaSetController(context: ControllerContext, kind: ReplicaKind): Runnable {
  // The loop holds objects in their stored form. `kind` converts them to ReplicaSets where needed.
  const loop = new ControlLoop<ReplicaSet>(context, kind);
  loop.objects.addIndexer('controller', ownerIndexers.controller);
  const pods = loop.owns<Pod>(resources.pods, (set, pod) =>
    selects(kind.asReplicaSet(set).spec?.selector, pod.metadata?.labels),
  );
  const control = new PodControl(pods, loop.recorder);
  const window = new CreateWindow(pods.informer, (key) => loop.wake([key]));

  /**
   * Returns the pods of all objects of this kind that have the same controller as `set`. If `set` has no controller,
   * returns only its own pods.
   */
  const related = (set: ReplicaSet): Pod[] => {
    const owner = controllerOf(set);
    const siblings = owner ? loop.objects.byIndex('controller', owner.uid) : [set];
    return siblings.flatMap((sibling) => pods.of(sibling));
  };

  const reconcile = async (set: ReplicaSet) => {
    const { nowMs } = loop;
    const replicaSet = kind.asReplicaSet(set);
    const plan = planReplicaSet({
      replicaSet,
      pods: pods.candidates(set),
      get relatedPods() {
        return related(set);
      },
      nowMs,
    });
    await pods.changeHands(set, plan);
    if (plan.delete.length > 0) observeAges(plan.delete, pods.of(set), nowMs);
    const pod = podOfTemplate(set, set.spec?.template);
    const mayCreate = window.admits(keyOf(set), plan.create);
    const failed = await Promise.all([
      control.createCopies(set, pod, mayCreate ? plan.create : 0, window),
      control.delete(set, plan.delete),
    ]).then(
      () => undefined,
      (error: Error) => ({ error }),
    );
    const reason = plan.create > 0 ? ('FailedCreate' as const) : ('FailedDelete' as const);
    const failure = failed && { reason, message: failed.error.message };
    await loop.writeStatus(set, kind.status(withFailure(plan.status, failure, nowMs)));
    if (failed) throw failed.error;
    return mayCreate ? plan : { requeueAfterMs: Math.min(plan.requeueAfterMs ?? windowRetryMs, windowRetryMs) };
  };

  return loop.runs(workers, reconcile, { restMs: (set) => restMsOf(kind.asReplicaSet(set)) });
}

/** @deprecated Use {@link replicaSetController}. */
export class ReplicaSetController extends ReleasedController {
  constructor(context: ReleasedContext, kind: ReplicaKind) {
    super(context, (its) => replicaSetController(its, kind));
  }
}
