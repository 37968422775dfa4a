/** DELETE of a collection: lists the objects, then deletes each one separately, with limited concurrency. */
import { ApiError, isReason } from '../../api/status.ts';
import { StoreError } from '../../store/types.ts';
import type { ApiCore } from '../core.ts';
import { decodeLean, type ObjectRecord } from '../object-record.ts';
import { authorize, resolve, type Target } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { type DeleteOptions, deleteAuthorized } from './delete.ts';
import { type ListedObjects, type ListRequest, listAuthorized } from './list.ts';

/** The limit on concurrent deletions. Their writes share consensus rounds. */
const maxParallelDeletions = 64;

/** Returns the listed objects, as Kubernetes does. */
export async function deleteCollection(
  core: ApiCore,
  context: RequestContext,
  target: Target,
  list: ListRequest,
  options: DeleteOptions = {},
): Promise<ListedObjects> {
  const definition = resolve(core, target, 'deletecollection');
  await authorize(core, context, target, 'deletecollection', list.fieldSelector);
  const listed = await listAuthorized(core, context, definition, target, list);
  const pending: ObjectRecord[] = [...listed.items].reverse();
  const worker = async () => {
    for (let record = pending.pop(); record; record = pending.pop()) {
      const { name = '', namespace, uid } = decodeLean(record).metadata ?? {};
      const preconditions = { uid, ...options.preconditions };
      try {
        await deleteAuthorized(core, context, definition, namespace, name, { ...options, preconditions });
      } catch (error) {
        // Ignores NotFound, because the listed object is already gone. Also ignores a Conflict, which usually means
        // that the object was replaced, unless the caller set preconditions.
        if (!isReason(error, 'NotFound') && !(isReason(error, 'Conflict') && !options.preconditions))
          throw listed.items.length > 1 && !options.dryRun ? asPartialFailure(error) : error;
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(maxParallelDeletions, pending.length) }, worker));
  return listed;
}

/** Rewords the store's refusal of one deletion, which would wrongly suggest that no object was deleted. */
function asPartialFailure(error: unknown): unknown {
  if (!(error instanceof ApiError && error.reason === 'ServiceUnavailable' && error.cause instanceof StoreError))
    return error;
  const { reason, details, cause } = error;
  return new ApiError(reason, `some of the objects may have been deleted: ${cause.message}`, details, { cause });
}
