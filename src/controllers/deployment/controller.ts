/** Rolls out a Deployment's pod template by creating and scaling ReplicaSets. */

import type { Deployment, ReplicaSet } from '../../api/generated/types/apps-v1.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { isNamespaceTerminating } from '../shared/errors.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, controllerOf, ownerIndexers } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';
import { isSameTemplate } from '../workloads/template-hash.ts';
import { revisionAnnotation } from './annotations.ts';
import { type DeploymentAction, planDeployment } from './plan.ts';
import { isRolling, sizeOf } from './size.ts';

const workers = 16;

export function deploymentController(context: ControllerContext): Runnable {
  const { client } = context;
  const loop = new ControlLoop<Deployment>(context, { resource: resources.deployments, kind: 'Deployment' });
  const isSelected = ({ spec }: Deployment, { metadata }: ReplicaSet) => selects(spec?.selector, metadata?.labels);
  const sets = loop.owns<ReplicaSet>(resources.replicaSets, isSelected);
  // Requeue a Deployment when one of its pods finishes or is deleted, but only with the Recreate strategy, which waits
  // for old pods to be gone.
  const pods = loop.watches<Pod>(resources.pods, ({ object: pod, old, isGone }) => {
    const ends = isGone || (old !== undefined && isFinished(pod) && !isFinished(old));
    const deployment = ends ? deploymentOf(pod) : undefined;
    return deployment && !isRolling(deployment) ? [deployment] : [];
  });
  pods.addIndexer('controller', ownerIndexers.controller);

  function deploymentOf(pod: Pod): Deployment | undefined {
    const namespace = pod.metadata?.namespace;
    const owner = controllerOf(pod);
    const set = owner?.kind === 'ReplicaSet' ? sets.informer.get(`${namespace}/${owner.name}`) : undefined;
    return set && loop.objects.get(`${namespace}/${controllerOf(set)?.name}`);
  }

  return loop.runs(workers, async (deployment) => {
    const claimed = claim(deployment, sets.candidates(deployment), (set) => isSelected(deployment, set));
    await sets.changeHands(deployment, claimed);
    // The watch event for an adopted ReplicaSet requeues the Deployment.
    if (claimed.adopt.length > 0) return undefined;
    const livePodsOf = ({ metadata }: ReplicaSet) =>
      pods
        .byIndex('controller', metadata!.uid!)
        .filter((pod) => pod.metadata?.namespace === metadata!.namespace && isLive(pod)).length;
    const plan = planDeployment({ deployment, replicaSets: claimed.owned, livePodsOf, nowMs: loop.nowMs });
    const collisions = await Promise.all(plan.actions.map((action) => act(deployment, action)));
    if (collisions.includes(true)) {
      const collisionCount = (deployment.status?.collisionCount ?? 0) + 1;
      await loop.writeStatus(deployment, { ...plan.status, collisionCount });
    } else {
      // Write the revision annotation through the status subresource, so that it does not count as a spec change.
      const { revision } = plan;
      await loop.writeStatus(deployment, plan.status, revision ? { [revisionAnnotation]: revision } : undefined);
    }
    return plan;
  });

  /** Carries out an action. Returns true on a name collision: a different ReplicaSet has the new ReplicaSet's name. */
  async function act(deployment: Deployment, action: DeploymentAction): Promise<boolean> {
    const { namespace, name, uid, resourceVersion } = action.replicaSet.metadata!;
    switch (action.type) {
      case 'create':
        return create(deployment, action.replicaSet);
      case 'update':
        await sets.update(deployment, action.replicaSet);
        reportScaled(deployment, name!, sizeOf(action.was), sizeOf(action.replicaSet));
        return false;
      case 'delete': {
        const preconditions = { uid, resourceVersion };
        await gone(client.delete(resources.replicaSets, { namespace, name: name! }, { preconditions }));
        return false;
      }
    }
  }

  async function create(deployment: Deployment, set: ReplicaSet): Promise<boolean> {
    const { namespace, name } = set.metadata!;
    try {
      await sets.create(deployment, set);
      reportScaled(deployment, name!, 0, sizeOf(set));
      return false;
    } catch (error) {
      if (isNamespaceTerminating(error)) return false;
      if (!isReason(error, 'AlreadyExists')) {
        const message = `Failed to create new replica set "${name}": ${String((error as Error).message)}`;
        loop.recorder.record(deployment, 'Warning', 'ReplicaSetCreateError', message);
        throw error;
      }
      const present = await client.get<ReplicaSet>(resources.replicaSets, { namespace, name: name! });
      const isOurs = controllerOf(present)?.uid === deployment.metadata?.uid;
      // The name does not collide if an earlier reconcile created this ReplicaSet and the cache does not show it yet.
      return !(isOurs && isSameTemplate(present.spec?.template, set.spec?.template));
    }
  }

  function reportScaled(deployment: Deployment, name: string, from: number, to: number): void {
    if (from === to) return;
    const direction = to > from ? 'up' : 'down';
    const message = `Scaled ${direction} replica set ${name} from ${from} to ${to}`;
    loop.recorder.record(deployment, 'Normal', 'ScalingReplicaSet', message);
  }
}

const isLive = (pod: Pod) => !isFinished(pod);

/** @deprecated Use {@link deploymentController}. */
export class DeploymentController extends ReleasedController {
  constructor(context: ReleasedContext) {
    super(context, deploymentController);
  }
}
