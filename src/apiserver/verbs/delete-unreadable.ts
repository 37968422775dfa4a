/**
 * DELETE with `ignoreStoreReadErrorWithClusterBreakingPotential`: removes an object that cannot be decrypted or
 * decoded. Its finalizers are unknown and admission cannot see it, so this needs a permission of its own. A readable
 * object is never deleted this way.
 */
import { fieldInvalid, invalid } from '../../api/meta/field-error.ts';
import type { KeyValue } from '../../store/types.ts';
import type { ApiCore } from '../core.ts';
import { UndecryptableError } from '../encryption/cipher.ts';
import { conflict, notFound, objectModified } from '../errors.ts';
import { objectKey } from '../keys.ts';
import { timedTransact } from '../metrics/store-metrics.ts';
import { decodeFresh, recordOf } from '../object-record.ts';
import { linearizableTimeoutMs } from '../resource-version.ts';
import { withStoreErrors } from '../store-errors.ts';
import { authorize, type NamedTarget, resolve, storageNamespace } from '../target.ts';
import type { RequestContext } from '../types.ts';
import type { DeleteOptions } from './delete.ts';

const excludedOptions = ['propagationPolicy', 'orphanDependents', 'gracePeriodSeconds', 'preconditions'] as const;

/** @throws ApiError Invalid */
export function refuseUnsafeOption(detail: string): never {
  const error = fieldInvalid('ignoreStoreReadErrorWithClusterBreakingPotential', true, detail);
  throw invalid({ group: 'meta.k8s.io', kind: 'DeleteOptions' }, '', [error]);
}

/** @throws ApiError Forbidden, Invalid, NotFound; Conflict if the object is readable */
export async function deleteUnreadable(
  core: ApiCore,
  context: RequestContext,
  target: NamedTarget,
  options: DeleteOptions,
): Promise<void> {
  const definition = resolve(core, target, 'delete');
  await authorize(core, context, target, 'delete');
  const excluded = excludedOptions.find((option) => options[option] !== undefined);
  if (excluded) refuseUnsafeOption(`cannot be set together with .${excluded}`);
  context.annotate?.('apiserver.k8s.io/unsafe-delete-ignore-read-error', '');
  await authorize(core, context, target, 'unsafe-delete-ignore-read-errors');
  const { name } = target;
  const key = objectKey(definition, storageNamespace(definition, target), name);
  await withStoreErrors(() => core.store.linearizable({ signal: context.signal, timeoutMs: linearizableTimeoutMs }));
  const item = core.store.get(key);
  if (!item) throw notFound(definition, name);
  if (isReadable(item))
    throw conflict(
      definition,
      name,
      'the object is readable, so delete it without ignoreStoreReadErrorWithClusterBreakingPotential',
    );
  if (options.dryRun) return;
  const compare = [{ key, target: 'modRevision', operator: '=', operand: item.modRevision }] as const;
  const transaction = { compare, success: [{ type: 'delete', key }] } as const;
  const { succeeded } = await withStoreErrors(() =>
    timedTransact(core.store, 'delete', definition, transaction, { fenceTerm: context.fenceTerm }),
  );
  if (!succeeded) throw objectModified(definition, name);
}

function isReadable(item: KeyValue): boolean {
  try {
    decodeFresh(recordOf(item));
    return true;
  } catch (error) {
    // Only a parse or decryption error proves that the object is unreadable. Other errors, such as a fault of this
    // master's disk, are rethrown.
    if (error instanceof SyntaxError || error instanceof UndecryptableError) return false;
    throw error;
  }
}
