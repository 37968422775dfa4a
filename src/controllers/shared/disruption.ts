/**
 * Sets the DisruptionTarget condition on a pod that is about to be deleted through no fault of its own. Job failure
 * policies and autoscalers read it.
 */
import type { Pod, PodStatus } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import { timestamp } from './time.ts';

export interface Disruption {
  readonly reason: 'DeletionByTaintManager' | 'DeletionByPodGC' | 'DeletionByDeviceTaintManager';
  readonly message: string;
}

/**
 * Writes the condition, together with the further status fields in `more`. Fails with `NotFound` or `Conflict` if the
 * pod with this UID is gone.
 */
export async function noteDisruption(
  client: ApiClient,
  clock: Clock,
  { metadata }: Pod,
  disruption: Disruption,
  more: PodStatus = {},
): Promise<void> {
  const { namespace, name, uid, generation } = metadata!;
  const condition = {
    type: 'DisruptionTarget',
    status: 'True',
    observedGeneration: generation,
    lastTransitionTime: timestamp(clock.nowMs()),
    ...disruption,
  };
  const patch = { metadata: { uid }, status: { ...more, conditions: [condition] } };
  await client.patch(resources.pods, { namespace, name: name! }, 'strategic', patch, 'status');
}
