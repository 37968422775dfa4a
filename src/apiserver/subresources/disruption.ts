/** Sets the condition by which controllers distinguish a disrupted pod from a failed one. */
import type { Pod, PodCondition } from '../../api/generated/types/core-v1.ts';
import type { ApiCore } from '../core.ts';
import { authorize, type NamedTarget, resolve } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { deleteAuthorized } from '../verbs/delete.ts';

/**
 * Gives the pod a new `status` in which `why` replaces any condition of the same type. The old status object is not
 * modified.
 */
export function tellDisruption(pod: Pod, why: PodCondition): void {
  const conditions = pod.status?.conditions ?? [];
  const before = conditions.find(({ type }) => type === why.type);
  const condition = before?.status === why.status ? { ...why, lastTransitionTime: before.lastTransitionTime } : why;
  pod.status = { ...pod.status, conditions: [...conditions.filter((one) => one !== before), condition] };
}

/**
 * Sets the disruption condition and deletes the pod in one write, where an external client would need two. Admission
 * sees a deletion.
 */
export async function disruptPod(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  uid: string | undefined,
  why: PodCondition,
): Promise<void> {
  const definition = resolve(core, target, 'delete');
  await authorize(core, context, target, 'delete');
  await authorize(core, context, { ...target, subresource: 'status' }, 'patch');
  const options = { preconditions: { uid } };
  await deleteAuthorized(core, context, definition, target.namespace, target.name, options, undefined, (pod) =>
    tellDisruption(pod as Pod, why),
  );
}
