/**
 * Withdraws the DisruptionTarget condition of a pod that was not deleted after all, for example because the leader
 * changed between setting the condition and deleting the pod. A Job's pod failure policy could otherwise ignore a later
 * failure of the pod.
 */
import type { Pod, PodCondition } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { isActive, podCondition } from '../shared/pods.ts';
import { timestamp } from '../shared/time.ts';
import { deletionTimeoutMs } from './plan.ts';

const workers = 2;

export function staleTargetsController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<Pod>(context, { resource: resources.pods, kind: 'Pod', component: 'controllermanager' });
  return loop.runs(
    workers,
    async (pod) => {
      const target = pendingTarget(pod);
      if (!target) return undefined;
      const requeueAfterMs = (Date.parse(target.lastTransitionTime ?? '') || 0) + deletionTimeoutMs - loop.nowMs;
      if (requeueAfterMs > 0) return { requeueAfterMs };
      const { resourceVersion, generation: observedGeneration } = pod.metadata!;
      const withdrawn = {
        type: target.type,
        status: 'False',
        observedGeneration,
        lastTransitionTime: timestamp(loop.nowMs),
      };
      const conditions = pod.status!.conditions!.map((condition) => (condition === target ? withdrawn : condition));
      await loop.patch(pod, { metadata: { resourceVersion }, status: { conditions } }, 'status');
      return undefined;
    },
    { concerns: (pod) => pendingTarget(pod) !== undefined },
  );
}

/**
 * Returns the DisruptionTarget condition of an active pod, if it is true. Ignores terminations by the kubelet, which
 * stops pods without deleting them and may take arbitrarily long.
 */
function pendingTarget(pod: Pod): PodCondition | undefined {
  const target = podCondition(pod, 'DisruptionTarget');
  return target?.status === 'True' && target.reason !== 'TerminationByKubelet' && isActive(pod) ? target : undefined;
}
