/** Creates the claims for pods' ephemeral volumes. Each claim is deleted with its pod. */
import type { PersistentVolumeClaim, Pod } from '../../../api/generated/types/core-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ControllerContext } from '../../runtime/context.ts';
import { ControlLoop, type Runnable } from '../../runtime/control-loop.ts';
import { isDeleting } from '../../shared/owners.ts';
import { isFinished } from '../../shared/pods.ts';
import { claimsOf } from '../../storage-protection/plan.ts';
import { planEphemeral } from './plan.ts';

const workers = 8;
/** The retry interval while an unrelated claim has the needed name. */
const conflictRetryMs = 60_000;

export function ephemeralVolumeController(context: ControllerContext): Runnable {
  const { client } = context;
  const loop = new ControlLoop<Pod>(context, { resource: resources.pods, kind: 'Pod', component: 'ephemeral_volume' });
  loop.objects.addIndexer('claim', claimsOf);
  const claims = loop.watches<PersistentVolumeClaim>(resources.persistentVolumeClaims, ({ object, isGone }) =>
    isGone ? loop.objects.byIndex('claim', keyOf(object)) : [],
  );
  const concerns = (pod: Pod) =>
    !isDeleting(pod) && !isFinished(pod) && (pod.spec?.volumes ?? []).some(({ ephemeral }) => ephemeral !== undefined);

  return loop.runs(
    workers,
    async (pod) => {
      if (!concerns(pod)) return undefined;
      const { namespace } = pod.metadata!;
      const { create, conflicts } = planEphemeral(pod, (name) => claims.get(`${namespace}/${name}`));
      await Promise.all(create.map((claim) => make(pod, claim)));
      for (const message of conflicts) loop.recorder.record(pod, 'Warning', 'FailedBinding', message);
      return conflicts.length > 0 ? { requeueAfterMs: conflictRetryMs } : undefined;
    },
    { concerns },
  );

  async function make(pod: Pod, claim: PersistentVolumeClaim): Promise<void> {
    try {
      await client.create(resources.persistentVolumeClaims, claim);
    } catch (error) {
      // An earlier reconcile probably created the claim. If not, the next one reports the conflict.
      if (isReason(error, 'AlreadyExists')) return loop.wake([pod], 1_000);
      const why = `create PVC ${claim.metadata?.name}: ${(error as Error).message}`;
      loop.recorder.record(pod, 'Warning', 'FailedBinding', why);
      throw error;
    }
  }
}
