/**
 * Removes pods whose Node was deleted, terminating pods that are unbound or on an out-of-service node, and terminated
 * pods over a limit.
 */

import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { confirm, reach } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { noteDisruption } from '../shared/disruption.ts';
import { DeletedLostNodes, isBeingCleanedUp, isOutOfService } from '../shared/lost-nodes.ts';
import { isDeleting } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';
import { isUnassignedAndDeleted, stopMarginMs, stoppedByMs, stopRequestedMs, surplusTerminated } from './plan.ts';

const workers = 8;
/** The default of Kubernetes' --terminated-pod-gc-threshold. */
export const defaultTerminatedLimit = 12_500;
/** The limit on terminated pods is checked again at most this often. */
const terminatedCheckMs = 30_000;

const nodeIsGone = { reason: 'DeletionByPodGC', message: 'PodGC: node no longer exists' } as const;

export interface PodGcOptions {
  readonly terminatedLimit?: number | undefined;
}

export function podGcController(context: ControllerContext, options: PodGcOptions = {}): Runnable {
  const { client, clock, logger, signal } = context;
  const { terminatedLimit = defaultTerminatedLimit } = options;
  const loop = new ControlLoop<Pod>(context, { resource: resources.pods, kind: 'Pod' });
  loop.objects.addIndexer('node', ({ spec }) => (spec?.nodeName ? [spec.nodeName] : []));
  const deletedLost = new DeletedLostNodes(clock);
  const nodes = loop.watches<Node>(resources.nodes, ({ object, isGone }) => {
    deletedLost.observe(object, isGone);
    return isGone || isOutOfService(object) ? loop.objects.byIndex('node', keyOf(object)) : [];
  });
  const isLeftBehind = (pod: Pod): boolean => {
    const node = nodes.get(pod.spec?.nodeName ?? '');
    return isUnassignedAndDeleted(pod) || (isDeleting(pod) && node !== undefined && isOutOfService(node));
  };
  let cancelCheck: (() => void) | undefined;
  signal.addEventListener('abort', () => cancelCheck?.(), { once: true });

  const concerns = (pod: Pod): boolean => {
    if (isFinished(pod)) cancelCheck ??= clock.setTimer(terminatedCheckMs, checkTerminated);
    const node = pod.spec?.nodeName;
    return (node !== undefined && !nodes.get(node)) || isLeftBehind(pod);
  };
  return loop.runs(
    workers,
    async (pod) => {
      const isOrphan = await hasLostNode(pod);
      if (isOrphan && (!isFinished(pod) || isBeingCleanedUp(pod))) {
        const requeueAfterMs = (await isMachineOff(pod)) ? 0 : await letAgentStop(pod);
        if (requeueAfterMs > 0) return { requeueAfterMs };
        if (!isFinished(pod)) await gone(noteDisruption(client, clock, pod, nodeIsGone, { phase: 'Failed' }));
      }
      if (!isOrphan && !(await isSurelyLeftBehind(pod))) return undefined;
      // If a finalizer will keep the pod, mark it Failed, because its owner may be waiting for a final phase that no
      // node will report.
      if (!isOrphan && !isFinished(pod) && pod.metadata?.finalizers?.length) await markFailed(pod);
      await remove(pod);
      return undefined;
    },
    { concerns },
  );

  /**
   * Whether the pod's Node was lost when it was deleted. First waits for the node cache to catch up with the pod's
   * revision, because the pod might belong to a later Node of the same name.
   */
  async function isMachineOff(pod: Pod): Promise<boolean> {
    const name = pod.spec!.nodeName!;
    return deletedLost.has(name) && (await reach(nodes, pod)) !== 'failing' && deletedLost.has(name);
  }

  /**
   * Deletes a pod gracefully if its deleted node may still run it, so that no replacement takes its name meanwhile. The
   * pod is deleted even if the node may register again, because the node could then get another pod CIDR. Returns the
   * milliseconds that the agent has left to stop it and unmount its volumes.
   */
  async function letAgentStop(pod: Pod): Promise<number> {
    const deadlineMs = stoppedByMs(pod);
    if (deadlineMs !== undefined) return deadlineMs - loop.nowMs;
    if (stopRequestedMs(pod) === undefined) await gone(noteDisruption(client, clock, pod, nodeIsGone));
    const { namespace, name = '', uid } = pod.metadata!;
    if (!isDeleting(pod)) await gone(client.delete(resources.pods, { namespace, name }, { preconditions: { uid } }));
    return stopMarginMs;
  }

  function checkTerminated(): void {
    cancelCheck = undefined;
    // If a deletion fails, the next check finds the pod again.
    for (const pod of surplusTerminated(loop.objects.list(), terminatedLimit))
      remove(pod).catch((error: unknown) =>
        logger.debug({ pod: keyOf(pod), err: error }, 'cannot delete a terminated pod above the limit; will retry'),
      );
  }

  /**
   * Whether the pod's Node no longer exists. The API server must confirm it, because the node cache may be behind the
   * pod cache.
   */
  async function hasLostNode({ spec }: Pod): Promise<boolean> {
    const name = spec?.nodeName;
    return name !== undefined && !nodes.get(name) && (await gone(client.get(resources.nodes, { name }))) === undefined;
  }

  /**
   * Like `isLeftBehind`, but confirms an out-of-service node with the API server. Removing a pod that still runs would
   * let a second one take its name and volumes.
   */
  async function isSurelyLeftBehind(pod: Pod): Promise<boolean> {
    const node = nodes.get(pod.spec?.nodeName ?? '');
    return isLeftBehind(pod) && (!node || (await confirm(client, resources.nodes, node, isOutOfService)));
  }

  async function markFailed({ metadata }: Pod): Promise<void> {
    const { namespace, name = '', uid } = metadata!;
    const patch = { metadata: { uid }, status: { phase: 'Failed' } };
    await gone(client.patch(resources.pods, { namespace, name }, 'merge', patch, 'status'));
  }

  async function remove(pod: Pod): Promise<void> {
    const { namespace, name, uid } = pod.metadata!;
    logger.info(
      { pod: keyOf(pod) },
      'force-deleting a pod that is on a deleted node, is stuck terminating, or exceeds the limit on terminated pods',
    );
    const deletion = { gracePeriodSeconds: 0, preconditions: { uid } };
    await gone(client.delete(resources.pods, { namespace, name: name! }, deletion));
  }
}

/** @deprecated Use {@link podGcController}. */
export class PodGcController extends ReleasedController {
  constructor(context: ReleasedContext, options?: PodGcOptions) {
    super(context, (its) => podGcController(its, options));
  }
}
