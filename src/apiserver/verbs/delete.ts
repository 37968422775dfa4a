/** DELETE of one object: immediately, or gracefully with a grace period and finalizers. */
import type { ResourceDefinition } from '../../api/definition.ts';
import type { KubernetesObject } from '../../api/types.ts';
import { admissionRequest } from '../admission/request.ts';
import { type ChangeResult, changeObject } from '../change-object.ts';
import type { ApiCore } from '../core.ts';
import { checkPreconditions, type DeleteRequest, planDeletion } from '../deletion.ts';
import { decodeFresh, decodeShared } from '../object-record.ts';
import { authorize, type NamedTarget, resolve, storageNamespace } from '../target.ts';
import type { RequestContext } from '../types.ts';

export interface DeleteOptions extends DeleteRequest {
  readonly dryRun?: boolean | undefined;
  /** Skips admission, because the enclosing operation has already passed it. */
  readonly admitted?: boolean | undefined;
}

/**
 * If the result's `deleted` is false, the object is only marked for deletion, and its node or a controller completes
 * the deletion.
 */
export async function deleteObject(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  options: DeleteOptions = {},
): Promise<ChangeResult> {
  const definition = resolve(core, target, 'delete');
  await authorize(core, context, target, 'delete');
  return deleteAuthorized(core, context, definition, storageNamespace(definition, target), target.name, options);
}

/**
 * Deletes without authorizing, for operations that were authorized separately, such as deletecollection. The object is
 * left alone if `select` returns false. `amend` modifies the object if it is only marked for deletion instead of
 * removed.
 */
export function deleteAuthorized(
  core: ApiCore,
  context: RequestContext,
  definition: ResourceDefinition,
  namespace: string | undefined,
  name: string,
  options: DeleteOptions,
  select?: (object: KubernetesObject) => boolean,
  amend?: (object: KubernetesObject) => void,
): Promise<ChangeResult> {
  const dryRun = options.dryRun === true;
  return changeObject(core, context, {
    definition,
    namespace,
    name,
    dryRun,
    async change(current) {
      const old = decodeShared(current);
      if (select && !select(old)) return { type: 'keep' };
      checkPreconditions(definition, old, options.preconditions);
      if (!options.admitted) {
        const operation = 'DELETE';
        const request = admissionRequest(context, {
          operation,
          definition,
          namespace,
          name,
          dryRun,
          oldObject: old,
          options,
        });
        await core.admission.mutate(request);
        await core.admission.validate(request);
      }
      // For most kinds only the metadata changes, so a shallow copy is enough.
      const isPlain = !definition.custom && !definition.strategy.prepareForDeletion;
      const object = isPlain ? { ...old, metadata: { ...old.metadata } } : decodeFresh(current);
      const step = planDeletion(definition, object, options, core.clock.nowMs());
      if (step === 'remove') return { type: 'delete', object, bytes: isPlain ? current.value : undefined };
      if (step === 'keep' && !amend) return { type: 'keep' };
      amend?.(object);
      return { type: 'put', object };
    },
  });
}
