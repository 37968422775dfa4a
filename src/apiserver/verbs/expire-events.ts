/**
 * Removes expired Events. As in Kubernetes, where they expire in etcd, admission and finalizers do not apply, so no
 * Event has to be read.
 */
import { resources } from '../../api/types.ts';
import type { ObjectVersion } from '../../client/types.ts';
import type { ApiCore } from '../core.ts';
import { objectKey } from '../keys.ts';
import { timedTransact } from '../metrics/store-metrics.ts';
import { withStoreErrors } from '../store-errors.ts';
import { authorize, resolve } from '../target.ts';
import type { RequestContext } from '../types.ts';
import { writeInTurns } from '../write-turn.ts';

/**
 * Deletes the Events, except those that have changed since the given resourceVersion.
 *
 * @throws ApiError the first failure, after all deletions have settled
 */
export async function expireEvents(
  core: ApiCore,
  context: RequestContext,
  events: readonly ObjectVersion[],
): Promise<void> {
  const target = { resource: resources.events };
  const definition = resolve(core, target, 'deletecollection');
  await authorize(core, context, target, 'deletecollection');
  // Deletes each Event in its own transaction. If several shared a revision, a watcher that resumes from that revision
  // could miss some of them.
  const results = await writeInTurns(context, definition, events, ({ namespace, name, resourceVersion }) => {
    const key = objectKey(definition, namespace, name);
    const compare = [{ key, target: 'modRevision', operator: '=', operand: Number(resourceVersion) }] as const;
    const transaction = { compare, success: [{ type: 'delete', key }] } as const;
    const options = { fenceTerm: context.fenceTerm };
    return withStoreErrors(() => timedTransact(core.store, 'delete', definition, transaction, options));
  });
  const failed = results.find((result) => result.status === 'rejected');
  if (failed) throw failed.reason;
}
